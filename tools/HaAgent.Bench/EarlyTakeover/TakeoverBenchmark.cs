using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Bench.Agents;
using HaAgent.Bench.Footprint;
using HaAgent.Bench.Reporting;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.EarlyTakeover;

namespace HaAgent.Bench.EarlyTakeover;

/// <summary>Measures the write gap after the loss of the primary's host, on all client paths at once.</summary>
internal sealed class TakeoverBenchmark(int rounds, CancellationToken cancellationToken)
{
    public const int DefaultRounds = 10;

    private const int LoadSessions = 8;
    private const int ClientsPerPath = 2;

    private static readonly TimeSpan Timeout = TakeoverFixture.Timeout;

    /// <summary>A whole minute, so that both periods include the same periodic work.</summary>
    private static readonly TimeSpan RestPeriod = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(20);

    private readonly ConcurrentQueue<(string Case, string Path, double Seconds)> _gaps = [];
    private readonly ConcurrentQueue<string> _notes = [];
    private int _lostRows;
    private bool _isIncomplete;

    public async Task<BenchmarkReport> RunAsync(IReadOnlyList<MeasuredAgent> agents, IReadOnlyList<TakeoverCase> cases)
    {
        // The clusters run at the same time, because that of Patroni mostly waits.
        var load = MachineLoad.Read();
        await Task.WhenAll(
            from agent in agents
            where !agent.IsPatroni || cases.Contains(TakeoverCase.Standard)
            select MeasureAgentAsync(agent, agent.IsPatroni ? [TakeoverCase.Standard] : cases)
        );
        var rows =
            from gap in _gaps
            orderby gap.Case
            group gap.Seconds by (gap.Case, gap.Path) into gaps
            select new[]
            {
                gaps.Key.Case,
                gaps.Key.Path,
                $"{gaps.Count()}",
                $"{Median.Compute(gaps):0.00} s",
                $"{gaps.Min():0.00} s",
                $"{gaps.Max():0.00} s",
            };
        return new(
            [
                ["Case", "Path", "Rounds", "Median", "Minimum", "Maximum"],
                .. rows,
            ],
            [
                $"Acknowledged rows lost: {_lostRows}.",
                .. _notes,
                $"{string.Join(" and ", agents.Select(agent => agent.Name))}: three hosts with an etcd member each, ttl 30, loop_wait 10, synchronous_mode on. The CPUs were {MachineLoad.Read().GetUtilizationSince(load):0%} busy.",
                $"Each session inserts a row every 20 ms. The direct client has a session on each server. Every other path has {ClientsPerPath} clients, and the longest gap counts. {LoadSessions} more sessions load the primary.",
                "The agents push to HAProxy. The clients send a TCP keepalive every second, which those of the floating IP address need.",
                "Patroni uses only its own host's etcd member, so it never waits for the lost one. Its faults are spread over loop_wait.",
            ]
        )
        {
            HasFailedChecks = _lostRows > 0 || _isIncomplete,
        };
    }

    private async Task MeasureAgentAsync(MeasuredAgent agent, IReadOnlyList<TakeoverCase> cases)
    {
        await using var fixture = await TakeoverFixture.PrepareAsync(
            agent.ClusterOptions with
            {
                UseFloatingIp = !agent.IsPatroni,
            }
        );
        await using var routes = agent.IsPatroni ? null : new TakeoverRoutes(fixture);
        if (agent.IsPatroni)
        {
            ConfigurePatroni(fixture);
        }

        try
        {
            await (routes?.StartAsync() ?? Task.CompletedTask);
            await fixture.StartAsync(cancellationToken);
            foreach (var each in cases)
            {
                var measurement =
                    each == TakeoverCase.AtRest
                        ? MeasureAtRestAsync(fixture)
                        : MeasureCaseAsync(agent, fixture, routes, each);
                await measurement.WaitAsync(cancellationToken);
            }
        }
        catch (TimeoutException e)
        {
            Console.WriteLine(fixture.Cluster.FormatLogs());
            _notes.Enqueue($"The rounds of {agent.Label} are incomplete. {e.Message}");
            _isIncomplete = true;
        }
    }

    private static void ConfigurePatroni(TakeoverFixture fixture)
    {
        // Patroni's pg_rewind needs the WAL since the last checkpoint, which crash recovery would recycle.
        fixture.Configure("bootstrap.dcs.postgresql.parameters.wal_keep_size", "1GB");
        fixture.Configure("etcd3.use_proxies", value: true);
        foreach (var node in fixture.Cluster.Nodes)
        {
            node.WriteConfiguration(node.Configuration.WithSetting("etcd3.hosts", fixture.GetEtcd(node).Endpoint));
        }
    }

    private async Task MeasureCaseAsync(
        MeasuredAgent agent,
        TakeoverFixture fixture,
        TakeoverRoutes? routes,
        TakeoverCase measured
    )
    {
        var label = $"{agent.Label}: {measured.Name}";
        await PatchConfigAsync(fixture, new() { ["synchronous_mode_strict"] = measured.IsStrict });
        var roles = await fixture.WaitUntilArmedAsync();
        for (var round = 0; round < rounds; round++)
        {
            var survivor = round % 2 == 0 ? roles.Replica : roles.Standby;
            await fixture.MoveEtcdLeaderAsync(measured.LosesEtcdLeader ? roles.Leader : survivor);
            fixture.StartWriter(Enumerable.Repeat(roles.Leader, LoadSessions));
            List<(string Path, WriterClient Writer)> clients =
            [
                ("Direct", fixture.StartWriter(fixture.Cluster.Nodes)),
                .. from route in routes?.GetTargets(survivor) ?? []
                from target in Enumerable.Repeat(route.Target, ClientsPerPath)
                select (route.Path, fixture.StartWriter(target)),
            ];
            await Task.WhenAll(clients.Select(client => client.Writer.WaitForRowsAsync(40, Timeout)));
            if (agent.IsPatroni)
            {
                await WaitForLeasePhaseAsync(fixture.Cluster, (round + 0.5) / rounds);
            }

            var faultAt = Stopwatch.GetTimestamp();
            await fixture.CutPowerAsync(roles.Leader);
            await Task.WhenAll(clients.Select(client => client.Writer.WaitForRowsAsync(10, Timeout)));
            var paths = clients.ToLookup(
                client => client.Path,
                client => client.Writer.GetLongestInterruption(faultAt).Duration.TotalSeconds
            );
            paths.ToList().ForEach(path => _gaps.Enqueue((label, path.Key, path.Max())));
            Console.WriteLine(
                $"{label}, round {round + 1}: {string.Join(", ", paths.Select(path => $"{path.Max():0.00} s"))}"
            );

            var lostRows = fixture.StopWritersAndCountLostRowsAsync(roles.Standby);
            cancellationToken.ThrowIfCancellationRequested();
            await fixture.RepairAsync();
            Interlocked.Add(ref _lostRows, await lostRows);
            roles = await fixture.WaitUntilArmedAsync();
        }
    }

    /// <summary>Waits until a fraction of <c>loop_wait</c> has passed since a renewal of the leader's lease.</summary>
    private static async Task WaitForLeasePhaseAsync(TestCluster cluster, double fraction)
    {
        var (key, timing) = (await cluster.ReadLeaderKeyAsync(), cluster.Nodes[0].Configuration);
        var remaining = TimeSpan.FromSeconds((int)(timing.TtlSeconds - (fraction * timing.LoopWaitSeconds)));
        await Eventually.HoldsAsync($"the lease has {remaining} left", Timeout, async () =>
            await cluster.Dcs.GetRemainingTtlAsync(key) == remaining
        );
    }

    private async Task MeasureAtRestAsync(TakeoverFixture fixture)
    {
        var cluster = fixture.Cluster;
        foreach (var mode in new[] { "off", "on" })
        {
            await PatchConfigAsync(fixture, new() { ["haagent"] = new JsonObject { ["early_takeover"] = mode } });

            // The members publish the change, and the last WAL of the bootstrap, in their next cycles.
            await Task.Delay(SettlingTime, cancellationToken);
            var (callsBefore, cpuBefore) = (await DcsCallCounts.ReadAsync(cluster.Dcs), ReadCpuMilliseconds());
            await Task.Delay(RestPeriod, cancellationToken);
            var cpu = (ReadCpuMilliseconds() - cpuBefore) / RestPeriod.TotalMinutes;
            var calls = (await DcsCallCounts.ReadAsync(cluster.Dcs)).Subtract(callsBefore);
            _notes.Enqueue(
                $"At rest with early_takeover {mode}, per minute: {cpu:0} ms of CPU time in the three agents. DCS calls, including those of --follow-leader: {calls.FormatPerMinute(RestPeriod)}."
            );
        }

        double ReadCpuMilliseconds() =>
            cluster.Nodes.Sum(node => ProcessUsage.Read(node.Agent.Pid).CpuTime.TotalMilliseconds);
    }

    private static Task<TimeSpan> PatchConfigAsync(TakeoverFixture fixture, JsonObject change) =>
        Eventually.HoldsAsync("the configuration is changed", Timeout, async () =>
            (await fixture.Cluster.Nodes[0].Rest.PatchConfigAsync(change)).StatusCode == 200
        );
}
