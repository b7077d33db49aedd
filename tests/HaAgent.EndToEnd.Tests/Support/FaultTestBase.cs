using System.Globalization;
using System.Text.Json.Nodes;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>
/// The base class of tests that inject faults into three DCS servers and the database hosts in synchronous mode.
/// Each host is a network namespace.
/// </summary>
/// <remarks>The tests of one class run in sequence, so each cluster has a class of its own.</remarks>
public abstract class FaultTestBase : ClusterTestBase, IAsyncLifetime
{
    protected static readonly TimeSpan ReactionTimeout = TimeSpan.FromSeconds(120);

    /// <summary>Patroni's default <c>ttl</c>, after which Consul has expired a session that was not renewed.</summary>
    protected static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    private TestNetwork? _network;
    private Dictionary<TestNode, int> _entriesBeforeFault = [];

    protected TestNetwork Network => _network!;

    async ValueTask IAsyncDisposable.DisposeAsync()
    {
        await DisposeAsync();
        if (_network is not null)
        {
            await _network.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    /// <summary>Starts Consul, but no agent. Skips the test if network namespaces are unavailable.</summary>
    protected async Task PrepareConsulAsync(bool useAcls = false) =>
        await PrepareAsync(
            await CreateHostsAsync(["a", "b", "c"]) with
            {
                Dcs = TestDcsKind.Consul,
                Consul = new ConsulSetup { UseAcls = useAcls },
            }
        );

    /// <summary>Creates the network, and returns the options for a cluster in it.</summary>
    protected async Task<ClusterOptions> CreateHostsAsync(string[] names)
    {
        var skipReason = await TestNetwork.GetUnavailableReasonAsync();
        Assert.SkipWhen(skipReason is not null, skipReason ?? "");
        _network = await TestNetwork.CreateAsync(names);
        return new ClusterOptions
        {
            Network = _network,
            DcsMembers = 3,
            TtlSeconds = (int)Ttl.TotalSeconds,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 10,
            WitnessCommitsLocally = true,
            DcsOverrides = new JsonObject { ["synchronous_mode"] = true },
        };
    }

    /// <summary>
    /// Runs a fault while a client writes, and reports its effect. Asserts that the cluster recovers, that no
    /// acknowledged row is lost, that two servers were never writable, and that doctor agreed with the client.
    /// </summary>
    /// <param name="causeAndRepair">Receives the leader. It causes the fault, checks the reaction and repairs.</param>
    protected async Task RunFaultAsync(string name, Func<TestNode, Task> causeAndRepair)
    {
        var leader = await WaitUntilSynchronousAsync();
        await leader.QueryAsync($"DELETE FROM {WriterClient.Table}");
        await using var writer = WriterClient.StartOnEach(
            [.. Cluster.Nodes.Select(node => node.ConnectionString)],
            TimeSpan.FromMilliseconds(20)
        );
        await writer.WaitForCommitAsync(LongTimeout);
        _entriesBeforeFault = Cluster.Nodes.ToDictionary(node => node, node => node.ReadLog().Count);
        var started = TimeProvider.System.GetTimestamp();

        await using var answers = new AnswerWitness(Cluster.Ctl, writer);
        await causeAndRepair(leader);

        await Cluster.Dcs.WaitUntilHealthyAsync();
        var successor = await WaitUntilSynchronousAsync();
        await writer.WaitForCommitAsync(ReactionTimeout);
        await AssertAnswersAgreedAsync(answers);
        await writer.StopAsync();
        await using var connection = await successor.ConnectAsync();
        var rows = await writer.CompareAsync(connection);
        var overlap = WriterWitness.MeasureTimeWithTwoWriters([
            .. Cluster.Witness!.Writes.Where(w => w.SentAt > started),
        ]);
        var gap = writer.GetLongestInterruption(started).Duration;
        SoakReport.Add(
            $"{Cluster.Dcs.Kind.GetName()}: {name}",
            1,
            string.Create(
                CultureInfo.InvariantCulture,
                $"write gap {gap.TotalSeconds:0.0} s, {rows.LostIds.Count} of {rows.AcknowledgedCount} rows lost, {overlap.TotalSeconds:0.0} s with two writers"
            ),
            successor == leader ? "same primary" : "new primary"
        );
        Assert.Empty(rows.LostIds);
        Assert.Contains(Cluster.Witness.Writes, write => write.SentAt > started);
        Assert.Empty(Cluster.Witness.GetViolations());
    }

    /// <summary>Waits until a node has logged an event since the fault began.</summary>
    protected Task WaitForNewLogAsync(TestNode node, LogId id, string value = "") =>
        WaitForNewEntryAsync(node, $"{id} {value}", entry => entry.Is(id, value));

    /// <summary>Waits until a node has logged a decision of a rule since the fault began.</summary>
    protected Task WaitForDecisionAsync(TestNode node, string rule, string value = "") =>
        WaitForNewEntryAsync(node, $"rule {rule} {value}", LogAssertions.MatchDecision(rule, value));

    /// <summary>Waits until a node has logged the cause of a DCS outage, as the first cause or a later one.</summary>
    protected Task WaitForOutageCauseAsync(TestNode node, string cause) =>
        WaitForNewEntryAsync(node, $"an outage with the cause \"{cause}\"", entry =>
            entry.Is(LogId.DcsOutageStart, cause) || entry.Is(LogId.DcsOutageReminder, cause)
        );

    private Task<TimeSpan> WaitForNewEntryAsync(TestNode node, string description, Func<LogEntry, bool> isExpected) =>
        Eventually.HoldsAsync($"{node.Name} logs {description}", ReactionTimeout, () =>
            node.ReadLog().Skip(_entriesBeforeFault.GetValueOrDefault(node)).Any(isExpected)
        );

    protected Task WaitForFailoverAsync(TestNode leader) =>
        Cluster.WaitForLeaderAsync(ReactionTimeout, otherThan: leader);

    /// <summary>Asserts that a leader stays writable for long enough to have been fenced without a renewal.</summary>
    protected static Task AssertStaysWritableAsync(TestNode leader) =>
        Eventually.AssertHoldsForAsync($"{leader.Name} is writable", Ttl, async () =>
        {
            await Task.Delay(TimeSpan.FromMilliseconds(500));
            return await leader.IsWritableAsync();
        });

    /// <summary>Waits until all replicas stream and commits wait for one of them, and returns the leader.</summary>
    private Task<TestNode> WaitUntilSynchronousAsync() =>
        Eventually.FindAsync("the leader has all replicas, one of them synchronous", ReactionTimeout, async () =>
        {
            if (
                (await Cluster.GetStreamingReplicasAsync()).Count < Cluster.Nodes.Count - 1
                || await Cluster.FindLeaderAsync() is not { } leader
            )
            {
                return null;
            }

            var sync = JsonNode.Parse((await Cluster.ReadDcsKeyAsync("sync"))?.Value ?? "{}")!;
            var standby = await leader.QueryAsync(
                "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'sync'"
            );
            var isPublished = standby is not null && (string?)sync["sync_standby"] == standby;
            return isPublished && (await Cluster.ReadDcsKeyAsync("leader"))?.Value == leader.Name ? leader : null;
        });
}
