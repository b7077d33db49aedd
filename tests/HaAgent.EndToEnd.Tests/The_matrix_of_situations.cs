using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Checks the status code of every health check endpoint in each state of a node.</summary>
/// <remarks>
/// One cluster goes through all states, and each row starts where the previous one ended. Standby clusters and failsafe
/// mode are not covered here. Neither is a running primary without the leader lock outside a pause, because its agent
/// fences it immediately.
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

    // Codes has one mark for each entry of Endpoints, in the same order. ✓ is 200 and · is 503.
    private static readonly (
        string State,
        string Codes,
        Func<Situations, Task<AgentProcess>> Enter,
        string Query
    )[] Matrix =
    [
        ("initializing a new cluster", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.Founding(), ""),
        ("primary, holds the lock", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.Leading(), ""),
        ("replica being created", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.Creating(), ""),
        ("replica, streaming, asynchronous", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.Streaming(), ""),
        (
            "... filtered by replication state",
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
            "... filtered by matching tags",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.WithHarmlessTags(),
            "?tag_dc=north&tag_nosync=true"
        ),
        (
            "... filtered by a tag with another value",
            "· · ·  · ·  · ·  · ·   ·   · ✓",
            s => s.WithHarmlessTags(),
            "?tag_dc=south"
        ),
        ("replica with nostream", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.WithNoStream(), ""),
        ("replica with noloadbalance", "· · ·  · ·  · ·  · ·   ·   ✓ ✓", s => s.WithNoLoadBalance(), ""),
        ("replica whose replay an operator has paused", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.Lagging(), ""),
        ("... within the lag limit", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.Lagging(), "?lag=1GB"),
        ("... beyond the lag limit", "· · ·  · ·  · ·  · ·   ·   ✓ ·", s => s.Lagging(), "?lag=1MB"),
        ("replica, synchronous", "· · ·  ✓ ✓  ✓ ·  · ✓   ·   ✓ ✓", s => s.Synchronous(), ""),
        ("replica, member of the quorum", "· · ·  ✓ ✓  · ·  ✓ ·   ✓   ✓ ✓", s => s.InQuorum(), ""),
        ("primary whose postmaster hangs", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.WithHungPostmaster(), ""),
        ("replica in archive recovery", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ·", s => s.FromTheArchive(), ""),
        (
            "... filtered by replication state",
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
        ("DCS down, primary within its lease", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingWithoutStore(), ""),
        ("DCS down, replica, streaming", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.StreamingWithoutStore(), ""),
        (
            "... filtered by replication state",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.StreamingWithoutStore(),
            "?replication_state=streaming"
        ),
        (
            "DCS down for a ttl, former primary, read-only",
            "· · ·  ✓ ✓  · ·  · ·   ·   ✓ ·",
            s => s.DemotedWithoutStore(),
            ""
        ),
        (
            "DCS down for a ttl, replica of the demoted primary",
            "· · ·  ✓ ✓  · ·  · ·   ·   ✓ ·",
            s => s.FollowingNobody(),
            ""
        ),
        ("paused, primary, holds the lock", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingInPause(), ""),
        ("paused, replica, stopped", "· · ·  · ·  · ·  · ·   ·   · ·", s => s.StoppedInPause(), ""),
        ("paused, replica, streaming", "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓", s => s.StreamingInPause(), ""),
        ("paused, primary without the lock", "· · ·  · ·  · ·  · ·   ·   ✓ ·", s => s.SecondPrimaryInPause(), ""),
        ("paused, DCS down, primary", "✓ ✓ ·  · ✓  · ·  · ✓   ✓   ✓ ✓", s => s.LeadingInPauseWithoutStore(), ""),
        (
            "paused, DCS down, replica, streaming",
            "· · ·  ✓ ✓  · ✓  · ·   ·   ✓ ✓",
            s => s.StreamingInPauseWithoutStore(),
            ""
        ),
        (
            "paused, DCS down for a ttl, primary",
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
                differences.Add($"{situation} {query}\n  {codes}  expected\n  {found}  actual");
            }

            string[] clusterPaths = situations.IsClusterKnown ? ["/cluster", "/history"] : [];
            string[] statusPaths = ["/patroni", "/metrics", "/liveness", .. clusterPaths];
            foreach (var path in statusPaths)
            {
                Assert.Equal((situation, path, 200), (situation, path, (await node.Rest.GetAsync(path)).Code));
            }
        }

        Assert.True(
            differences.Count == 0,
            $"  {string.Concat(Endpoints.Select(e => e.Column + " "))}\n{string.Join('\n', differences)}"
        );
    }

    /// <summary>
    /// Returns one cell of the matrix. It has a single mark if all aliases of the endpoint return the same status.
    /// </summary>
    private static async Task<string> AskAsync(AgentProcess node, string column, string[] paths, string query)
    {
        var codes = await Task.WhenAll(
            paths.Select(async path =>
                column == "Rd"
                    ? (await node.Rest.GetAsync(path + query)).Code // /readiness is checked only for GET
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
