using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Election;

/// <summary>Tests the wait of <c>b</c> for <c>a</c>, which is the only other member.</summary>
public sealed class BootWaitTests
{
    private const ulong OwnEtcd = 7;
    private const ulong RecoveredEtcd = 8;

    [Fact]
    public void PollsAndReleasesRestoredLock_InsteadOfStartingPrimary()
    {
        var given = Booted(Given.Stopped().WithLeader("b").WithLease(TimeSpan.Zero));
        given = given.WithDirectory(
            given.Build().Directory()! with
            {
                State = ControlState.InProduction,
                HasStandbySignal = false,
            }
        );

        given.AssertDecision<Decision.PollPeers>(ReasonId.WriteGatePollingMembers);
        given.WithUnreachablePeer("a").AssertDecision<Decision.ReleaseLock>(ReasonId.WaitingForPeerAfterBoot);
    }

    [Fact]
    public void ReleasesRestoredLock_InsteadOfPromoting() =>
        Booted(Given.Replica().WithLeader("b").WithLease(TimeSpan.Zero))
            .WithUnreachablePeer("a")
            .AssertDecision<Decision.ReleaseLock>(ReasonId.WaitingForPeerAfterBoot);

    [Theory]
    [InlineData(RecoveredEtcd, true, false)]
    [InlineData(RecoveredEtcd, false, false)]
    [InlineData(0UL, true, false)]
    [InlineData(OwnEtcd, true, true)]
    [InlineData(OwnEtcd, false, true)]
    public void Ends_OnlyIfPeerUsesSameEtcd(ulong dcsId, bool inRecovery, bool ends)
    {
        var given = Candidate().WithPeer("a", 1, inRecovery, change: answer => answer with { DcsId = dcsId });

        Assert.Equal(ends, StateAfter.Readings(given).BootWait is null);
    }

    [Fact]
    public void Ends_WhenAgentWithStoppedServerResponds()
    {
        var response = new PeerResponse.Unreachable(PeerFailure.NoPosition) { DcsId = OwnEtcd };
        var given = Candidate().WithState(s => StateAfter.PeerResponse(s, new(new("a"), Given.Now, response)));

        Assert.Null(StateAfter.Readings(given).BootWait);
    }

    [Fact]
    public void Ends_ForRunningPrimary() => Assert.Null(StateAfter.Readings(Booted(Given.Primary("b"))).BootWait);

    [Fact]
    public void Ends_WhenEtcdHasSeveralVoters()
    {
        var given = Candidate().WithCluster(c => c with { Mark = c.Mark with { Voters = DcsVoters.From([1, 2], 2) } });

        Assert.Null(StateAfter.Readings(given).BootWait);
    }

    [Fact]
    public void AwaitsExpiredMember_OnlyIfRecordHasIt()
    {
        var given = Candidate().WithCluster(c => c with { Members = [Given.CreateMember("b", default)] });
        Assert.Null(BootWait.Check(given));

        var record = new NodeRecord { KnownMembers = [new(new("a"), "http://a:8008/patroni")] };
        Assert.Equal("a", BootWait.Check(given.WithState(s => s.Apply(new RecordLoaded(record))))?.Facts.Text);
    }

    [Fact]
    public void YieldsToManualFailover_UnlessItPredatesTheAgent()
    {
        Assert.Null(BootWait.Check(Observe(Candidate()).WithFailoverRequest("", "b")));
        Assert.NotNull(BootWait.Check(Observe(Candidate()).WithFailoverRequest("a", "b")));
        Assert.NotNull(BootWait.Check(Observe(Candidate().WithFailoverRequest("", "b"))));
    }

    private static Given Booted(Given given) =>
        given.AfterBoot(OwnEtcd).WithCluster(c => c with { Members = c.Members.RemoveAll(m => m.Name.Value == "c") });

    private static Given Candidate() => Booted(Given.Replica()).WithLeaderLost().WithUnreachablePeer("a");

    private static Given Observe(Given given) => given.With(view => view with { State = StateAfter.Readings(view) });
}
