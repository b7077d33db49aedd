using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Model.Findings;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Dcs;

namespace HaAgent.EndToEnd.Tests.Lifecycle;

/// <summary>Planned operations log no warnings, and failures are logged with their cause.</summary>
public class LogMessageTests : ClusterTestBase
{
    /// <summary>These are true of every test cluster, and are logged some seconds after its start.</summary>
    private static readonly FindingKind[] SetupFindings = [FindingCatalog.DcsNoRedundancy, FindingCatalog.ArchiveOff];

    [Fact]
    public async Task LogsNoWarning_WhenOperationsArePlanned()
    {
        await PrepareAsync(new ClusterOptions());
        await StartAgentsAsInPodsAsync();
        var oldLeader = await Cluster.WaitForLeaderAsync(ShortTimeout);
        var candidate = Cluster.Nodes.Last(node => node != oldLeader);

        await RunCtlAsync("switchover", "--leader", oldLeader.Name, "--candidate", candidate.Name, "--force");
        await Cluster.WaitForLeaderAsync(candidate, ShortTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        await RunCtlAsync("restart", Cluster.Scope, "--force");
        await Cluster.WaitForReplicasAsync(2, LongTimeout);
        Assert.Empty(Cluster.Nodes.SelectMany(ReadWarnings));
        foreach (var node in Cluster.Nodes.OrderBy(node => node == candidate))
        {
            Assert.Equal(0, await node.StopAsync(LongTimeout));
        }

        // The remaining members rightly report those that have been stopped. The finding depends on whether the key
        // of the stopped member has expired yet.
        Assert.All(Cluster.Nodes.SelectMany(ReadWarnings), entry =>
            Assert.True(
                entry.IsFinding(FindingCatalog.MemberMissing) || entry.IsFinding(FindingCatalog.PeerUnreachable),
                entry.Message
            )
        );
        Assert.All(Cluster.Nodes, node => Assert.Empty(FindLines(node, "after failure")));
        AssertLoggedOnce(candidate, "INFO", LogId.LeaderReleasedLock, $" {oldLeader.Name} ");
        Assert.Contains(candidate.ReadLog(), entry =>
            entry.Is(LogId.ParameterChanged, "primary_conninfo")
            && entry.Message.Contains("host=", StringComparison.Ordinal)
        );
        Assert.InRange(candidate.CountLogged(LogId.PeerStatus, $" {oldLeader.Name}: connection refused"), 0, 1);
    }

    [Fact]
    public async Task LogsNoWarning_WhenTheBootstrapIsSlow()
    {
        // The bootstrap and each base backup last longer than the confirmation of a finding.
        await PrepareAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        foreach (var node in Cluster.Nodes)
        {
            node.WriteConfiguration(
                node.Configuration.WithSetting("bootstrap.post_bootstrap", "sh -c 'sleep 25'")
                    .WithSetting(
                        "postgresql.basebackup",
                        new JsonObject { ["max-rate"] = "1M", ["checkpoint"] = "fast" }
                    )
            );
        }

        await StartAgentsAsInPodsAsync();

        Assert.Equal("", string.Join('\n', Cluster.Nodes.SelectMany(ReadWarnings)));
    }

    [Fact]
    public async Task WarnsOfUnprotectedGuard_OutsideOfPod()
    {
        var node = (await PrepareAsync(new ClusterOptions { Nodes = 1 })).Nodes[0];

        node.Start(new Dictionary<string, string?> { ["KUBERNETES_SERVICE_HOST"] = null });

        // The lease guard logs no event IDs.
        await Eventually.HoldsAsync("the guard warns", LongTimeout, () =>
            ReadWarnings(node)
                .Any(entry =>
                    entry.Message.StartsWith("lease guard: the OOM killer may kill", StringComparison.Ordinal)
                )
        );
    }

    [Fact]
    public async Task WarnsWithLastServerOutput_WhenPostgresCrashes()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 1 });

        leader.KillPostgres();

        await leader.WaitForLogAsync(LongTimeout, LogId.PostgresExitedUnexpectedly);
        AssertLoggedOnce(leader, "WARNING", LogId.PostgresExitedUnexpectedly, "postmaster.pid was left behind");
        await Eventually.HoldsAsync("the primary is back", LongTimeout, leader.IsWritableAsync);

        // The agent can start the server again before pg_ctl has seen it stopped.
        await leader.RunPgCtlAsync("stop", "-m", "fast", "--no-wait");

        await Eventually.HoldsAsync("the agent quotes the server log", LongTimeout, () =>
            FindLines(leader, "received fast shutdown request").Count > 0
        );
    }

    [Fact]
    public async Task WarnsWhoseLeaseExpired_WhenPrimaryHostIsLost()
    {
        var oldLeader = await StartAsync(new ClusterOptions());

        await oldLeader.KillHostAsync();

        var successor = await Cluster.WaitForLeaderAsync(LongTimeout, otherThan: oldLeader);
        AssertLoggedOnce(successor, "WARNING", LogId.LeaderLeaseExpired, $" {oldLeader.Name} ");
        AssertLoggedOnce(successor, "WARNING", LogId.FailingOver, $" {oldLeader.Name},");
        oldLeader.Start();
        await Cluster.WaitUntilStreamingAsync(oldLeader, LongTimeout);
    }

    [Fact]
    public async Task ReportsCauseOnceAndRecovery_WhenDcsLosesQuorum()
    {
        var leader = await StartAsync(new ClusterOptions { DcsMembers = 3 });
        var dcs = Cluster.Dcs.Kind.GetName();
        var lostMembers = Cluster.Dcs.Members.Skip(1).ToList();

        await Task.WhenAll(lostMembers.Select(member => member.KillAsync()));
        await Eventually.HoldsAsync("the leader has demoted itself", LongTimeout, () =>
            leader.FindDecisions("X50", "demoted self because DCS is not accessible").Any()
        );
        await Task.WhenAll(Cluster.Nodes.Select(node => node.WaitForLogAsync(LongTimeout, LogId.DcsOutageStart)));
        lostMembers.ForEach(member => member.Start());
        await Task.WhenAll(Cluster.Nodes.Select(node => node.WaitForLogAsync(LongTimeout, LogId.DcsOutageEnd, dcs)));
        await Cluster.WaitForLeaderAsync(LongTimeout);
        await Cluster.WaitForReplicasAsync(2, LongTimeout);

        foreach (var node in Cluster.Nodes)
        {
            var report = Assert.Single(node.ReadLog(), entry => entry.Is(LogId.DcsOutageStart)).Message;
            Assert.Contains(dcs, report, StringComparison.Ordinal);

            // A Consul agent may try a dead server first. The next report then names the lost quorum.
            var mayReportLater = Cluster.Dcs.Kind == TestDcsKind.Consul;
            Assert.Contains(node.ReadLog(), entry =>
                entry.Is(LogId.DcsOutageStart, "quorum")
                || (mayReportLater && entry.Is(LogId.DcsOutageReminder, "quorum"))
            );
            node.AssertNotLogged(LogId.WatchEnded);
            node.AssertNotLogged(LogId.WatchCrash);
            node.AssertNotLogged(LogId.WatchAbandoned);
            node.AssertNotLogged(LogId.EndpointSwitched);
        }
    }

    /// <summary>As in a Pod, the agents of a test cluster lack the privileges that the systemd unit grants.</summary>
    private Task StartAgentsAsInPodsAsync()
    {
        foreach (var node in Cluster.Nodes)
        {
            node.Start(new Dictionary<string, string?> { ["KUBERNETES_SERVICE_HOST"] = "127.0.0.1" });
        }

        return Cluster.StartAgentsAsync();
    }

    private async Task RunCtlAsync(params string[] arguments) =>
        (await Cluster.Ctl.RunAsync(arguments)).EnsureSuccess();

    private static void AssertLoggedOnce(TestNode node, string level, LogId id, string value) =>
        Assert.Equal(level, Assert.Single(node.ReadLog(), entry => entry.Is(id, value)).Level);

    private static List<string> FindLines(TestNode node, string text) =>
        [.. node.ReadAgentLog().Where(line => line.Contains(text, StringComparison.Ordinal))];

    /// <summary>Returns the warnings and errors, except those about the test cluster's own configuration.</summary>
    private static IEnumerable<LogEntry> ReadWarnings(TestNode node) =>
        node.ReadLog()
            .Where(entry => entry.Level is not ("DEBUG" or "INFO"))
            .Where(entry => !SetupFindings.Any(kind => entry.IsFinding(kind)))
            .Where(entry => !entry.Is(LogId.DcsNotice, "etcd-io/etcd#"));
}
