using System.Text.Json.Nodes;
using Etcdserverpb;
using Grpc.Core;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Simulation.Etcd;

namespace HaAgent.Simulation.Tests.Etcd;

/// <summary>Tests how the real etcd client handles faults in the simulated etcd.</summary>
public sealed class SimEtcdFaultTests
{
    private static readonly CacheTiming Timing = new(
        TimeSpan.FromSeconds(20),
        TimeSpan.FromSeconds(5),
        TimeSpan.FromSeconds(6)
    );

    private readonly SimEtcdFixture _fixture = new(3);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void AcquiresLock_WhenTransactionReplyIsLost(bool breaksConnection) =>
        RunWithClient(async dcs =>
        {
            var lost = new List<LostReply>();
            _fixture.Etcd.Faults.ReplyLost += lost.Add;
            _fixture.Etcd.Faults.LoseNextReply("client", typeof(TxnRequest), breaksConnection);
            Assert.Equal(
                LeaseOutcome.Held,
                (await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
            Assert.Equal([new("client", typeof(TxnRequest), WasApplied: true, breaksConnection)], lost);
            Assert.Equal(1, _fixture.World.Coverage["lost reply applied"]);
            Assert.Equal("a", _fixture.Etcd.FindLeaderName("/service/batman"));
        });

    [Fact]
    public void MeasuresLeaseFromTheRetry_WhenKeepAliveReplyIsDelayed() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            await _fixture.DelayAsync(TimeSpan.FromSeconds(2));
            _fixture.Etcd.Faults.DelayNextReply("client", typeof(LeaseKeepAliveRequest), TimeSpan.FromSeconds(4));
            var before = Instant.Now(_fixture.Clock);
            var renewed = await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            Assert.Equal(LeaseOutcome.Held, renewed.Outcome);
            Assert.True(
                renewed.SentAt - before > TimeSpan.FromSeconds(1.5),
                $"counted from {renewed.SentAt - before} after the start"
            );
        });

    /// <summary>Each renewal takes two round trips: one keepalive, and one read that also returns all keys.</summary>
    [Fact]
    public void SendsOnlyRenewalsAndMemberListReads_WhenLeaderIsIdle() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            await _fixture.DelayAsync(TimeSpan.FromSeconds(5));
            await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            var before = dcs.RoundTrips.Count;
            for (var i = 0; i < 10; i++)
            {
                await _fixture.DelayAsync(Timing.LoopWait);
                Assert.Equal(
                    LeaseOutcome.Held,
                    (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
                );
            }

            const int MemberListReads = 1; // one in 30 s
            Assert.Equal(20 + MemberListReads, dcs.RoundTrips.Count - before);
            Assert.IsType<DcsReading.Available>(dcs.Latest);
        });

    [Fact]
    public void SwitchesEndpointImmediately_WhenMemberIsKilled() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            for (var i = 0; i < 3; i++)
            {
                _fixture.Etcd.Members[i].Kill();
                await _fixture.DelayAsync(TimeSpan.FromSeconds(4));
                var before = _fixture.World.Time.Now;
                Assert.Equal(
                    LeaseOutcome.Held,
                    (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
                );
                Assert.True(_fixture.World.Time.Now - before < TimeSpan.FromSeconds(0.5));
                _fixture.Etcd.Members[i].Start();
                await _fixture.DelayAsync(TimeSpan.FromSeconds(4));
            }
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Recovers_WhenQuorumReturns(bool isKilled) =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            foreach (var member in _fixture.Etcd.Members.Skip(1))
            {
                if (isKilled)
                {
                    member.Kill();
                }
                else
                {
                    member.Host.Freeze();
                }
            }

            Assert.False(_fixture.Etcd.HasQuorum);
            Assert.False(_fixture.Etcd.IsQuorumReachableFrom("client"));
            Assert.Equal(
                LeaseOutcome.Unknown,
                (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
            await _fixture.DelayAsync(Timing.MaxCacheAge);
            Assert.IsType<DcsReading.Unavailable>(dcs.Latest);
            foreach (var member in _fixture.Etcd.Members.Skip(1))
            {
                member.Start();
                member.Host.Thaw();
            }

            await _fixture.DelayAsync(TimeSpan.FromSeconds(6));
            Assert.True(_fixture.Etcd.HasQuorum);
            Assert.True(_fixture.Etcd.IsQuorumReachableFrom("client"));
            Assert.IsType<DcsReading.Available>(dcs.Latest);
            Assert.Equal(
                LeaseOutcome.Held,
                (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
        });

    [Fact]
    public void RejectsOnlyPutsAndGrants_WhenOutOfSpace() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            _fixture.Etcd.RefusesWrites = true;
            Assert.Equal(
                WriteOutcome.Denied,
                await dcs.WriteAsync(DcsRecord.Status, "{}", null, _fixture.Deadline, SimEtcdFixture.TestCancellation)
            );
            Assert.Equal(StatusCode.ResourceExhausted, (await _fixture.PutAsync("k", "v", 0)).Status.Code);
            Assert.Equal(
                StatusCode.ResourceExhausted,
                (await _fixture.CallAsync(EtcdMethods.LeaseGrant, new() { TTL = 10 }, 0)).Status.Code
            );
            Assert.Equal(
                LeaseOutcome.Held,
                (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
            Assert.IsType<DcsReading.Available>(
                await dcs.ReadFreshAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation)
            );
            Assert.Equal(
                WriteOutcome.Written,
                await dcs.ReleaseAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation)
            );
        });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void DeletesAllKeys_WhenWiped(bool keepsClusterId) =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            var id = _fixture.Etcd.ClusterId;
            var wiped = new List<KeyChange>();
            _fixture.Etcd.KeyChanged += wiped.Add;
            _fixture.Etcd.Faults.Wipe(keepsClusterId);
            Assert.Equal(keepsClusterId, id == _fixture.Etcd.ClusterId);
            Assert.Equal(["/service/batman/leader"], wiped.Select(change => change.Path));
            Assert.All(wiped, change => Assert.Equal(KeyChangeCause.Rollback, change.Cause.Kind));
            await _fixture.DelayAsync(TimeSpan.FromSeconds(30));
            Assert.True(Assert.IsType<DcsReading.Available>(dcs.Latest).Cluster.IsUnlocked);
            Assert.Equal(
                LeaseOutcome.Held,
                (await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
        });

    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void BringsBackKeysAndLeases_WhenRestored(long revisionBump) =>
        RunWithClient(async dcs =>
        {
            const string Prefix = "/service/batman/";
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            var snapshot = _fixture.Etcd.Keyspace.TakeSnapshot();
            var key = _fixture.Etcd.Find(Prefix + "leader");
            await dcs.ReleaseAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation);
            await _fixture.DelayAsync(TimeSpan.FromSeconds(20));
            Assert.Null(_fixture.Etcd.FindLeaderName(Prefix));

            _fixture.Etcd.Faults.Restore(snapshot, keepsClusterId: true, revisionBump);

            Assert.Equal(snapshot.Revision + revisionBump, _fixture.Etcd.Keyspace.Revision);
            await _fixture.DelayAsync(Timing.Ttl / 2);
            Assert.Equal(key, _fixture.Etcd.Find(Prefix + "leader"));
            await _fixture.DelayAsync(Timing.Ttl);
            Assert.Null(_fixture.Etcd.FindLeaderName(Prefix));
        });

    [Fact]
    public void KeepsLease_DuringRollingRestart() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            _fixture.Etcd.Faults.RollingRestart(TimeSpan.FromSeconds(3));
            for (var i = 0; i < 6; i++)
            {
                Assert.Equal(
                    LeaseOutcome.Held,
                    (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
                );
                await _fixture.DelayAsync(TimeSpan.FromSeconds(5));
            }

            Assert.Equal(1, _fixture.World.Coverage["etcd rolling restart"]);
            Assert.IsType<DcsReading.Available>(dcs.Latest);
        });

    [Fact]
    public void SharesOneLease_WhenRequestedConcurrently() =>
        RunWithClient(async dcs =>
        {
            var session = dcs.RenewSessionAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation);
            var acquired = await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            Assert.Equal((WriteOutcome.Written, LeaseOutcome.Held), (await session, acquired.Outcome));
            Assert.Equal(
                acquired.LeaseId,
                (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).LeaseId
            );
        });

    [Fact]
    public void AuthenticatesAgain_WhenTokenExpires()
    {
        _fixture.Etcd.Auth.User = ("root", "secret");
        RunWithClient(
            async dcs =>
            {
                await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
                _fixture.Etcd.Faults.ExpireTokens();
                Assert.Equal(
                    LeaseOutcome.Held,
                    (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
                );
                Assert.Null(dcs.ConfigurationError);
            },
            new() { ["username"] = "root", ["password"] = "secret" }
        );
    }

    [Fact]
    public void RejectsClient_WhenPasswordIsWrong()
    {
        _fixture.Etcd.Auth.User = ("root", "secret");
        _fixture.Run(async () =>
        {
            await using var dcs = _fixture.StartClient(
                "a",
                Timing,
                new() { ["username"] = "root", ["password"] = "guess" }
            );
            Assert.IsType<DcsReading.Unavailable>(
                await dcs.ReadAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation)
            );
            Assert.NotNull(dcs.ConfigurationError);
        });
    }

    [Fact]
    public void LosesLock_WhenOperatorReplacesLeaderKey() =>
        RunWithClient(async dcs =>
        {
            await dcs.AcquireAsync(null, _fixture.Deadline, SimEtcdFixture.TestCancellation);
            Assert.True(_fixture.Etcd.Faults.Delete("/service/batman/leader"));
            Assert.True(_fixture.Etcd.Faults.Put("/service/batman/leader", "x"));
            await _fixture.DelayAsync(TimeSpan.FromSeconds(0.1));
            Assert.Equal(
                ("x", 0),
                (_fixture.Etcd.FindLeaderName("/service/batman"), _fixture.Etcd.GetLeaderLeaseId("/service/batman"))
            );
            Assert.Equal(
                LeaseOutcome.NotHeld,
                (await dcs.RenewAsync(mayCreate: false, _fixture.Deadline, SimEtcdFixture.TestCancellation)).Outcome
            );
        });

    private void RunWithClient(Func<EtcdDcs, Task> test, JsonObject? section = null) =>
        _fixture.Run(async () =>
        {
            await using var dcs = _fixture.StartClient("a", Timing, section);
            Assert.IsType<DcsReading.Available>(
                await dcs.ReadAsync(_fixture.Deadline, SimEtcdFixture.TestCancellation)
            );
            await test(dcs);
        });
}
