using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Explanations;

/// <summary>
/// A regression test of the diagnostic messages. It causes twenty incidents in one cluster, and waits until a given
/// command (<c>why</c>, <c>events</c> or <c>doctor</c>) prints a given message in its first lines.
/// </summary>
public class IncidentDiagnosisSoakTests : ClusterTestBase
{
    private const int FirstLines = 5;

    private readonly List<string> _missed = [];
    private int _count;

    /// <summary>Run this test with <c>./build.sh soak incidents</c>.</summary>
    [Fact(Explicit = true)]
    public async Task PrintsTheExpectedMessageForEachIncident()
    {
        await StartAsync(
            new ClusterOptions
            {
                LoopWaitSeconds = 1,
                VolumeMebibytes = 700,
                UseWitness = false,
                DcsOverrides = new()
                {
                    ["haagent"] = new JsonObject { ["unwritable_timeout"] = 10, ["min_failover_interval"] = 0 },
                    ["postgresql"] = Parameters(new() { ["archive_mode"] = "on", ["archive_command"] = "true" }),
                },
            }
        );
        await MeasureWhyAsync();
        Func<TestNode, TestNode, Incident>[] incidents =
        [
            .. ReplicaIncidents(),
            .. ClusterIncidents(),
            .. LeaderIncidents(),
        ];
        foreach (var create in incidents)
        {
            var leader = await WaitUntilHealthyAsync();
            await RunAsync(create(leader, Cluster.Nodes.First(node => node != leader)));
        }

        SoakReport.AddCount("incidents with the expected message", _count, _count - _missed.Count, "all");
        Assert.True(_missed.Count == 0, string.Join("\n\n", _missed));
    }

    private Func<TestNode, TestNode, Incident>[] ReplicaIncidents() =>
        [
            (_, replica) =>
                new("a replica's host is lost", "why", $"member_missing .{replica.Name}")
                {
                    Inject = () => Cluster.KillHostAndRevokeLeaseAsync(replica),
                    Repair = Do(() => replica.Start()),
                },
            (_, replica) =>
                new("a replica's agent hangs", "why", $"member_unreachable .{replica.Name}.*no answer")
                {
                    Inject = Do(() => replica.Agent.Send(Signal.Stop)),
                    Repair = Do(() => replica.Agent.Send(Signal.Continue)),
                },
            (leader, replica) =>
                new(
                    "a WAL receiver hangs",
                    "why",
                    $"{replica.Name}.: the replica is connected, but has stopped receiving WAL"
                )
                {
                    Inject = async () =>
                    {
                        SendToPostgres(replica, "walreceiver", Signal.Stop);
                        await leader.QueryAsync("SELECT pg_logical_emit_message(true, '', repeat('x', 3000000))");
                    },
                    Repair = Do(() => SendToPostgres(replica, "walreceiver", Signal.Continue)),
                },
            (_, replica) =>
                new("replay is paused", "why", $"replay_paused .{replica.Name}")
                {
                    Inject = () => replica.QueryAsync("SELECT pg_wal_replay_pause()"),
                    Repair = () => replica.QueryAsync("SELECT pg_wal_replay_resume()"),
                },
            (_, replica) =>
                new("a replica cannot start", "why", $"{replica.Name}.: PostgreSQL does not start")
                {
                    Inject = Do(() => CrashForGood(replica)),
                    Repair = Do(replica.AllowPostgresStart),
                },
            (_, replica) =>
                new("a replica's disk is full", "why", $"{replica.Name}.: the disk of .* is full")
                {
                    Inject = Do(() => Cluster.GetVolume(replica).Fill()),
                    Repair = Do(() => Cluster.GetVolume(replica).Free()),
                },
        ];

    private Func<TestNode, TestNode, Incident>[] ClusterIncidents() =>
        [
            (leader, _) =>
                new("a pause was forgotten", "why", "the cluster is paused")
                {
                    Inject = () => leader.Rest.PatchConfigAsync(new() { ["pause"] = true }),
                    Repair = () => leader.Rest.PatchConfigAsync(new() { ["pause"] = null }),
                },
            (_, _) =>
                new("a DCS key is corrupt", "why", "the DCS record failover is unreadable")
                {
                    Inject = () =>
                        Cluster.Dcs.WriteAsync(
                            $"/service/{Cluster.Scope}/failover",
                            """{"leader":"a","scheduled_at":"soon"}"""
                        ),
                    Repair = () => Cluster.Dcs.WriteAsync($"/service/{Cluster.Scope}/failover", "{}"),
                },
            (leader, _) =>
                new("the replication role is locked", "doctor", "role replicator lacks the attribute LOGIN")
                {
                    Inject = () => leader.QueryAsync("ALTER ROLE replicator NOLOGIN"),
                    Repair = () => leader.QueryAsync("ALTER ROLE replicator LOGIN"),
                },
            (leader, _) =>
                new("archiving fails", "doctor", "archiving fails for")
                {
                    Inject = async () =>
                    {
                        await SetArchiveCommandAsync(leader, "false");
                        await WalSegments.SwitchAsync(leader);
                    },
                    Repair = () => SetArchiveCommandAsync(leader, "true"),
                },
            (_, _) =>
                new("the DCS is down", "why", "The DCS is unavailable")
                {
                    Inject = Cluster.Dcs.KillAllAsync,
                    Repair = async () =>
                    {
                        Cluster.Dcs.StartAll();
                        await Cluster.Dcs.WaitUntilHealthyAsync();
                    },
                },
        ];

    private Func<TestNode, TestNode, Incident>[] LeaderIncidents() =>
        [
            (leader, _) =>
                new("an operator switches over", "events", $"switchover from {leader.Name} .* at an operator's request")
                {
                    Inject = () => Cluster.Ctl.RunAsync(["switchover", "--force", "--reason", "kernel upgrade"]),
                },
            (leader, _) =>
                new("the leader's agent is stopped", "events", $"the agent on {leader.Name} was stopped")
                {
                    Inject = () => leader.StopAsync(LongTimeout),
                    Repair = Do(() => leader.Start()),
                },
            (leader, _) =>
                new("the primary crashes", "events", $"PostgreSQL crashed or was killed on {leader.Name}")
                {
                    Inject = Do(leader.KillPostgres),
                },
            (leader, _) =>
                new("the primary cannot start", "events", $"{leader.Name} .*(failing to start|does not start)")
                {
                    Inject = Do(() => CrashForGood(leader)),
                    Repair = Do(leader.AllowPostgresStart),
                },
            (leader, _) =>
                new("the leader's host is lost", "events", $"failover from {leader.Name} .*the host was lost")
                {
                    Inject = leader.KillHostAsync,
                    Repair = Do(() => leader.Start()),
                },
            (leader, _) =>
                new("the leader's agent hangs", "events", $"failover from {leader.Name} .*agent hangs")
                {
                    Inject = Do(() => leader.Agent.Send(Signal.Stop)),
                    Repair = Do(() => leader.Agent.Send(Signal.Continue)),
                },
            (leader, _) =>
                new("the primary hangs", "events", $"{leader.Name} .*PostgreSQL does not respond")
                {
                    Inject = Do(() => SendToPostgres(leader, "", Signal.Stop)),
                    Repair = () => Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader),
                },
            (leader, _) =>
                new("the primary runs without agent and guard", "why", "previous primary: still accepts writes")
                {
                    Inject = async () =>
                    {
                        await leader.KillAgentAndGuardAsync();
                        await Cluster.Dcs.RevokeLeaseAsync(await Cluster.ReadLeaderKeyAsync());
                    },
                    Repair = async () =>
                    {
                        leader.KillPostgres();
                        await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: leader);
                        leader.Start();
                    },
                },
            (leader, _) =>
                new("the primary's disk is full", "events", $"{leader.Name} .*the disk of .* is full")
                {
                    Inject = Do(() => Cluster.GetVolume(leader).Fill()),
                    Repair = Do(() => Cluster.GetVolume(leader).Free()),
                },
        ];

    private async Task MeasureWhyAsync()
    {
        await WaitUntilHealthyAsync();
        var why = new List<TimeSpan>();
        var list = new List<TimeSpan>();
        for (var round = 0; round < 10; round++)
        {
            why.Add((await Cluster.Ctl.RunAsync(["why"])).EnsureSuccess().Duration);
            list.Add((await Cluster.Ctl.RunAsync(["list"])).EnsureSuccess().Duration);
        }

        SoakReport.AddDistribution("haagentctl why, start to exit", why, "0.2 s on an idle machine");
        SoakReport.AddDistribution("haagentctl list, start to exit", list, "for comparison");
    }

    private async Task RunAsync(Incident incident)
    {
        var since = TimeProvider.System.GetUtcNow().ToString("O", CultureInfo.InvariantCulture);
        string[] command = incident.Command == "events" ? ["events", "--since", since] : [incident.Command];
        Assert.DoesNotMatch(incident.Cause, string.Join('\n', await ReadFirstLinesAsync(command)));
        await incident.Inject();
        var startedAt = TimeProvider.System.GetTimestamp();
        string[] lines;
        int index;
        do
        {
            lines = await ReadFirstLinesAsync(command);
            index = Array.FindIndex(lines, line => Regex.IsMatch(line, incident.Cause));
        } while (index < 0 && TimeProvider.System.GetElapsedTime(startedAt) < LongTimeout);

        _count++;
        SoakReport.Add(
            incident.Name,
            1,
            index < 0 ? "NOT NAMED" : lines[index],
            $"{incident.Command}, line {index + 1}"
        );
        if (index < 0)
        {
            _missed.Add($"{incident.Name}:\n{string.Join('\n', lines)}");
        }

        await incident.Repair();
    }

    private async Task<string[]> ReadFirstLinesAsync(string[] command) =>
        [.. (await Cluster.Ctl.RunAsync(command)).Out.Split('\n').Take(FirstLines)];

    private async Task<TestNode> WaitUntilHealthyAsync()
    {
        await Cluster.WaitForReplicasAsync(2, 2 * LongTimeout);
        await Eventually.HoldsAsync("why reports no finding", 2 * LongTimeout, async () =>
            await Cluster.Ctl.RunAsync(["why", "-f", "json"]) is { ExitCode: 0, Out: var json }
            && JsonNode.Parse(json)?["health"] is { } health
            && new DoctorResult(0, health).Faults.Count == 0
        );
        return await Cluster.WaitForLeaderAsync(LongTimeout);
    }

    private static async Task SetArchiveCommandAsync(TestNode leader, string command)
    {
        await leader.Rest.PatchConfigAsync(
            new() { ["postgresql"] = Parameters(new() { ["archive_command"] = command }) }
        );
        await Eventually.HoldsAsync($"archive_command is {command}", LongTimeout, async () =>
            await leader.QueryAsync("SHOW archive_command") == command
        );
    }

    private static JsonObject Parameters(JsonObject parameters) => new() { ["parameters"] = parameters };

    private static void CrashForGood(TestNode node)
    {
        node.PreventPostgresStart();
        node.KillPostgres();
    }

    private static void SendToPostgres(TestNode node, string title, Signal signal)
    {
        foreach (
            var process in node.GetPostgresProcesses().Where(p => p.Title.Contains(title, StringComparison.Ordinal))
        )
        {
            LinuxProcesses.Send(process.Pid, signal);
        }
    }

    private static Func<Task> Do(Action action) =>
        () =>
        {
            action();
            return Task.CompletedTask;
        };

    /// <param name="Cause">A regular expression for the line that names the true cause.</param>
    private sealed record Incident(string Name, string Command, string Cause)
    {
        public required Func<Task> Inject { get; init; }
        public Func<Task> Repair { get; init; } = () => Task.CompletedTask;
    }
}
