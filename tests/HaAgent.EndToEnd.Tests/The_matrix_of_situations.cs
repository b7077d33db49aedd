using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>What load balancers and probes are told of a node, in every situation that it can be in.</summary>
/// <remarks>
/// One cluster is led through all of them, in an order that makes each cheap: a row begins where the one before it ended. Standby
/// clusters and failsafe mode have no rows, as this version has neither. Nor has a running primary without the lock outside of a pause:
/// its agent fences it at once, and a server that is frozen to put that off would be no running one.
/// </remarks>
public class The_matrix_of_situations : ClusterTest
{
    private static readonly (string Column, string[] Paths)[] Endpoints =
    [
        ("P", ["/", "/primary", "/master", "/read-write"]),
        ("L", ["/leader"]),
        ("SL", ["/standby-leader", "/standby_leader"]),
        ("R", ["/replica"]),
        ("RO", ["/read-only"]),
        ("S", ["/sync", "/synchronous"]),
        ("AS", ["/async", "/asynchronous"]),
        ("Q", ["/quorum"]),
        ("ROS", ["/read-only-sync", "/read-only-synchronous"]),
        ("ROQ", ["/read-only-quorum"]),
        ("H", ["/health"]),
        ("Rd", ["/readiness"]),
    ];

    // ✓ is 200, · is 503.
    private static readonly (
        string Situation,
        string Codes,
        Func<Situations, Task<AgentProcess>> Of,
        string Query
    )[] Matrix =
    [
        //                                                      P L SL R RO S AS Q ROS ROQ H Rd
        ("initializing a new cluster", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.Founding(), ""),
        ("primary, holds the lock", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.Leading(), ""),
        ("replica being created", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.Creating(), ""),
        ("replica, streaming, asynchronous", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.Streaming(), ""),
        (
            "... asked for streaming ones",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.Streaming(),
            "?replication_state=streaming"
        ),
        (
            "... nofailover, nosync, clonefrom, replicatefrom",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.WithHarmlessTags(),
            ""
        ),
        (
            "... asked for a tag that it has",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.WithHarmlessTags(),
            "?tag_dc=north&tag_nosync=true"
        ),
        (
            "... asked for a tag that it has otherwise",
            "· · ·  · ·  · ·  · ·   ·   · ✓",
            s => s.WithHarmlessTags(),
            "?tag_dc=south"
        ),
        ("replica with nostream", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.WithNoStream(), ""),
        ("replica with noloadbalance", "· · ·  · ·  · ·  · ·   ·   ✓ ✓", s => s.WithNoLoadBalance(), ""),
        ("replica whose replay an operator has paused", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.Lagging(), ""),
        ("... within the lag asked for", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.Lagging(), "?lag=1GB"),
        ("... beyond the lag asked for", "· · ·  · ·  · ·  · ·   ·   ✓ ·", s => s.Lagging(), "?lag=1MB"),
        ("replica, synchronous", "· · ·  ✓ ✓  ✓ ·  · ✓   ·   ✓ ✓", s => s.Synchronous(), ""),
        ("replica, member of the quorum", "· · ·  ✓ ✓  · ·  ✓ ·   ✓   ✓ ✓", s => s.InQuorum(), ""),
        ("primary whose postmaster hangs", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.WithHungPostmaster(), ""),
        ("replica in archive recovery", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.FromTheArchive(), ""),
        (
            "... asked for streaming ones",
            "· · ·  · ·  · ·  · ·   ·   ✓ ·",
            s => s.FromTheArchive(),
            "?replication_state=streaming"
        ),
        ("replica whose whole server hangs", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.Hung(), ""),
        ("primary, holds the lock, PostgreSQL restarts", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   · ✓", s => s.Restarting(), ""),
        (
            "primary, holds the lock, starts after a crash",
            "✓ ✓ ·  · ✓  · ·  · ✓   ✓   · ✓",
            s => s.StartingAfterCrash(),
            ""
        ),
        ("former primary that has just released the lock", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.HandingOver(), ""),
        ("store silent, primary within its lease", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingWithoutStore(), ""),
        ("store silent, replica, streaming", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.StreamingWithoutStore(), ""),
        (
            "... asked for streaming ones",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.StreamingWithoutStore(),
            "?replication_state=streaming"
        ),
        (
            "store silent for a ttl, former primary, read-only",
            "· · ·  ✓ ✓  · ·  · ·   ·   ✓ ·",
            s => s.DemotedWithoutStore(),
            ""
        ),
        (
            "store silent for a ttl, replica of a demoted one",
            "· · ·  ✓ ✓  · ·  · ·   ·   ✓ ·",
            s => s.FollowingNobody(),
            ""
        ),
        ("paused, primary, holds the lock", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingInPause(), ""),
        ("paused, replica, stopped", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.StoppedInPause(), ""),
        ("paused, replica, streaming", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.StreamingInPause(), ""),
        ("paused, primary without the lock", "· · ·  · ·  · ·  · ·   ·   ✓ ·", s => s.SecondPrimaryInPause(), ""),
        ("paused, store silent, primary", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingInPauseWithoutStore(), ""),
        (
            "paused, store silent, replica, streaming",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.StreamingInPauseWithoutStore(),
            ""
        ),
        (
            "paused, store silent for a ttl, primary",
            "✓ ✓ ·  · ✓  · ·  · ·   ·   ✓ ·",
            s => s.LeadingInPausePastItsLease(),
            ""
        ),
    ];

    [Fact]
    public async Task Has_every_cell_as_load_balancers_know_it()
    {
        await PrepareAsync(Situations.Options);
        using var situations = new Situations(Cluster);
        var differences = new List<string>();
        foreach (var (situation, codes, of, query) in Matrix)
        {
            var node = await of(situations);
            var told = await Task.WhenAll(
                Endpoints.Select(endpoint => AskAsync(node, endpoint.Column, endpoint.Paths, query))
            );
            if (string.Concat(told).TrimEnd() is var found && found != codes)
            {
                differences.Add($"{situation} {query}\n  {codes}  expected\n  {found}  told");
            }

            foreach (
                var path in (string[])
                    [
                        "/patroni",
                        "/metrics",
                        "/liveness",
                        .. situations.IsClusterKnown ? ["/cluster", "/history"] : Array.Empty<string>(),
                    ]
            )
            {
                Assert.Equal((situation, path, 200), (situation, path, (await node.Rest.GetAsync(path)).Code));
            }
        }

        Assert.True(
            differences.Count == 0,
            $"  {string.Concat(Endpoints.Select(e => e.Column + " "))}\n{string.Join('\n', differences)}"
        );
    }

    /// <returns>The cell: one mark for all spellings of the endpoint, or both when they disagree.</returns>
    private static async Task<string> AskAsync(AgentProcess node, string column, string[] paths, string query)
    {
        var codes = await Task.WhenAll(
            paths.Select(async path =>
                column == "Rd"
                    ? (await node.Rest.GetAsync(path + query)).Code // only GET is a question about readiness
                    : await node.Rest.CheckAsync(path + query)
            )
        );
        var marks = codes
            .Distinct()
            .Select(code =>
                code switch
                {
                    200 => "✓",
                    503 => "·",
                    _ => $"{code}",
                }
            );
        return string.Concat(marks).PadRight(column.Length + 1);
    }
}
