using System.Text.Json.Nodes;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Client;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests changes that an operator makes directly in etcd while an agent holds the leader lock.</summary>
public sealed class ExternalChangeTests : IAsyncLifetime
{
    private const string Leader = "/service/batman/leader";

    private EtcdServers _etcd = null!;
    private EtcdTestAgent _agent = null!;
    private EtcdTestAgent _observer = null!;

    public async ValueTask InitializeAsync()
    {
        _etcd = await EtcdServers.StartAsync();
        _agent = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        _observer = await EtcdTestAgent.StartReadyAsync("b", _etcd.Hosts);
        await _agent.AcquireAsync();
        await _agent.WriteMemberAsync("""{"state":"running"}""");
        await Eventually.HoldsAsync(
            "a to lead",
            EtcdTestAgent.WaitTimeout,
            () => !_observer.State.IsUnlocked && _observer.State.Members.Length == 1,
            EtcdTestAgent.Cancellation
        );
        _agent.ClearNotifications();
    }

    public async ValueTask DisposeAsync()
    {
        await _agent.DisposeAsync();
        await _observer.DisposeAsync();
        await _etcd.DisposeAsync();
    }

    [Fact]
    public async Task LosesLock_WhenLeaderKeyIsDeleted()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "del", Leader);
        var took = await Eventually.HoldsAsync(
            "the leader to be notified",
            EtcdTestAgent.WaitTimeout,
            () => _agent.WasNotifiedOf(DcsChange.Leader),
            EtcdTestAgent.Cancellation
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"notified {took.TotalMilliseconds:F0} ms after etcdctl had ended"
        );
        Assert.True(_agent.State.IsUnlocked);
        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync()).Outcome);
        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync()).Outcome);
    }

    /// <summary>
    /// On a cloned machine, a second agent starts with the leader's name. Until the check for duplicate names has
    /// finished, that agent cannot know whether the leader key is its own.
    /// </summary>
    [Fact]
    public async Task LeavesLockAlone_WhileNameIsUnverified()
    {
        await using var duplicate = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        duplicate.Dcs.IsNameUnverified = true;
        Assert.Equal(LeaseOutcome.Unknown, (await duplicate.RenewAsync()).Outcome);
        Assert.Equal(WriteOutcome.Conflict, await duplicate.ReleaseAsync());

        // The member key contains the other agent's addresses and must not be overwritten.
        Assert.Equal(WriteOutcome.Unknown, await duplicate.WriteMemberAsync("{}"));
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);

        // The name check concludes that the key belongs to an earlier agent process of this node.
        duplicate.Dcs.IsNameUnverified = false;
        Assert.Equal(LeaseOutcome.Held, (await duplicate.RenewAsync()).Outcome);
    }

    [Fact]
    public async Task LeavesLockAlone_WhenAgentWithSameNameAppearsAfterNameCheck()
    {
        await using var duplicate = await EtcdTestAgent.StartReadyAsync("a", _etcd.Hosts);
        duplicate.Dcs.InheritLeases([]);
        await duplicate.WriteMemberAsync("{}");

        Assert.Equal(LeaseOutcome.Unknown, (await duplicate.RenewAsync()).Outcome);
        Assert.Equal(WriteOutcome.Conflict, await duplicate.ReleaseAsync());
        Assert.Equal(LeaseOutcome.Held, (await _agent.RenewAsync()).Outcome);
    }

    [Fact]
    public async Task DoesNotAcquireFreeLock_WhileNameIsUnverified()
    {
        await _agent.ReleaseAsync();
        _observer.Dcs.IsNameUnverified = true;

        Assert.Equal(LeaseOutcome.Unknown, (await _observer.AcquireAsync()).Outcome);

        _observer.Dcs.InheritLeases([]);
        Assert.Equal(LeaseOutcome.Held, (await _observer.AcquireAsync()).Outcome);
    }

    [Fact]
    public async Task DetectsWipe_WhenClusterIdIsUnchanged()
    {
        // Raise the revision above any that the wiped etcd will reach.
        for (var i = 0; i < 20; i++)
        {
            await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman/history", $"[{i}]");
        }

        await _etcd.Members[0].WipeAsync();
        _etcd.StartAll();
        await _etcd.WaitUntilHealthyAsync();
        foreach (var agent in (EtcdTestAgent[])[_observer, _agent])
        {
            await Eventually.HoldsAsync(
                "the cluster to be empty",
                EtcdTestAgent.WaitTimeout,
                () =>
                    agent.Dcs.Latest is DcsReading.Available reading
                    && reading.Cluster.IsUnlocked
                    && reading.Cluster.Members is [],
                EtcdTestAgent.Cancellation
            );
        }

        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync()).Outcome);
    }

    [Fact]
    public async Task LosesLock_WhenLeaderKeyIsOverwritten()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", Leader, "other");
        await Eventually.HoldsAsync(
            "the leader to be notified",
            EtcdTestAgent.WaitTimeout,
            () => _agent.WasNotifiedOf(DcsChange.Leader),
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(new NodeName("other"), _agent.State.LeaderName);
        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync(mayCreate: true)).Outcome);
        Assert.Equal(WriteOutcome.Conflict, await _agent.ReleaseAsync());
    }

    [Fact]
    public async Task LosesLock_WhenLeaderKeyIsRecreatedWithSameName()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "del", Leader);
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", Leader, "a");
        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync()).Outcome);
    }

    [Fact]
    public async Task ReattachesLeaderKey_WhenDetachedFromLease()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", Leader, "a");
        await Eventually.HoldsAsync(
            "the leader to be notified",
            EtcdTestAgent.WaitTimeout,
            () => _agent.WasNotifiedOf(DcsChange.Leader),
            EtcdTestAgent.Cancellation
        );
        var renewed = await _agent.RenewAsync();
        Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
        await Eventually.HoldsAsync(
            "the key to be attached to the lease",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Leader?.LeaseId == renewed.LeaseId,
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task LosesLockAndRejoins_WhenLeaseIsRevoked()
    {
        await EtcdCtl.RunAsync(_etcd.Hosts, "lease", "revoke", _agent.State.Leader!.LeaseId.ToString());
        await Eventually.HoldsAsync(
            "the leader to be notified",
            EtcdTestAgent.WaitTimeout,
            () => _agent.WasNotifiedOf(DcsChange.Leader),
            EtcdTestAgent.Cancellation
        );
        await Eventually.HoldsAsync(
            "the missing member key to be notified",
            EtcdTestAgent.WaitTimeout,
            () => _agent.WasNotifiedOf(DcsChange.Members),
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(LeaseOutcome.NotHeld, (await _agent.RenewAsync()).Outcome);
        Assert.Equal(WriteOutcome.Written, await _agent.WriteMemberAsync("""{"state":"running"}"""));
        await Eventually.HoldsAsync(
            "the member to be back",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.Members.Length == 1,
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task GetsNewLease_WhenReplicaLeaseIsRevoked()
    {
        await _observer.WriteMemberAsync("""{"state":"running","role":"replica"}""");
        var lease = _observer.State.FindMember(new NodeName("b"))!.LeaseId;
        await EtcdCtl.RunAsync(_etcd.Hosts, "lease", "revoke", lease.ToString());
        await Eventually.HoldsAsync(
            "the member key to be deleted",
            EtcdTestAgent.WaitTimeout,
            () => _observer.State.FindMember(new NodeName("b")) is null,
            EtcdTestAgent.Cancellation
        );
        Assert.Equal(
            WriteOutcome.Conflict,
            await _observer.WriteMemberAsync("""{"state":"running","role":"replica"}""")
        );
        Assert.Equal(
            WriteOutcome.Written,
            await _observer.WriteMemberAsync("""{"state":"running","role":"replica"}""")
        );
        Assert.NotEqual(lease, _observer.State.FindMember(new NodeName("b"))!.LeaseId);
    }

    [Fact]
    public async Task KeepsWatching_AfterCompaction()
    {
        for (var i = 1; i <= 200; i++)
        {
            await _observer.WriteAsync(DcsRecord.Status, $$"""{"optime":{{i}}}""");
        }

        await EtcdCtl.RunAsync(_etcd.Hosts, "compaction", "--physical", "150");
        await _observer.WriteAsync(DcsRecord.Status, """{"optime":1000}""");
        await Eventually.HoldsAsync(
            "the write after the compaction",
            EtcdTestAgent.WaitTimeout,
            () => _agent.State.Status.Optime == new Lsn(1000),
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task MovesLeaderKeyToNewLease_WhenTtlChanges()
    {
        var created = _agent.State.Leader!.FirstVersion;
        _agent.Dcs.Configure(TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(5), EtcdTestAgent.WaitTimeout);
        var renewed = await _agent.RenewAsync();
        Assert.Equal((LeaseOutcome.Held, TimeSpan.FromSeconds(20)), (renewed.Outcome, renewed.GuaranteedFor));
        Assert.Equal((created, renewed.LeaseId), (_agent.State.Leader!.FirstVersion, _agent.State.Leader!.LeaseId));
        Assert.Equal(WriteOutcome.Written, await _agent.WriteMemberAsync("""{"state":"running"}"""));
        Assert.Equal(renewed.LeaseId, _agent.State.FindMember(new NodeName("a"))!.LeaseId);
    }

    [Fact]
    public async Task Warns_WhenEtcdVersionMayRevokeLeasesEarly()
    {
        var status = await EtcdCtl.RunAsync(_etcd.Hosts, "endpoint", "status", "--write-out", "json");
        var version = (string)JsonNode.Parse(status)![0]!["Status"]!["version"]!;
        Assert.SkipUnless(EtcdVersions.RevokesLeasesEarly(version), $"etcd {version} does not have the lease bug.");
        await Eventually.HoldsAsync(
            "the notice",
            EtcdTestAgent.WaitTimeout,
            () => _agent.Dcs.Notices.Any(n => n.Contains("etcd-io/etcd#15247", StringComparison.Ordinal)),
            EtcdTestAgent.Cancellation
        );
    }

    [Fact]
    public async Task WarnsOnce_WhenEtcdRaisesTtl()
    {
        await using var shortTtlAgent = await EtcdTestAgent.StartReadyAsync(
            "c",
            _etcd.Hosts,
            new CacheTiming(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1), EtcdTestAgent.WaitTimeout)
        );
        await shortTtlAgent.WriteMemberAsync("""{"state":"running"}""");
        await shortTtlAgent.WriteMemberAsync("""{"state":"stopped"}""");
        Assert.Single(shortTtlAgent.Dcs.Notices, notice => notice.Contains("raised the TTL", StringComparison.Ordinal));
        await _agent.ReleaseAsync();
        Assert.Equal(TimeSpan.FromSeconds(1), (await shortTtlAgent.AcquireAsync()).GuaranteedFor);
    }
}
