using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

/// <summary>Tests rule R72 when the host of the previous primary <c>a</c> is up, but its agent is not.</summary>
public class HungWalReceiverElectionTests
{
    [Fact]
    public void IgnoresHungReceiverOfPeer_WhenCandidateDoesNotStream() =>
        Candidate("a", ReplicationState.None, isPeerHung: true)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Theory]
    [InlineData("a", ReplicationState.None, false)]
    [InlineData("a", ReplicationState.Streaming, true)]
    [InlineData("c", ReplicationState.None, true)]
    [InlineData("c", ReplicationState.Streaming, true)]
    [InlineData(null, ReplicationState.None, true)]
    public void Waits_WhenPrimaryMayBeRunning(string? upstream, ReplicationState state, bool isPeerHung) =>
        Candidate(upstream, state, isPeerHung)
            .AssertDecision<Decision.Wait>(
                upstream == "a" && state == ReplicationState.Streaming
                    ? ReasonId.StillReceivingWal
                    : ReasonId.PrimaryMayBeRunning
            );

    [Fact]
    public void Waits_WhenOwnReceiverHangs() =>
        Candidate("a", ReplicationState.Streaming, isPeerHung: false, isHung: true)
            .WithPeer("c", Given.DefaultLsn.Value)
            .AssertDecision<Decision.Wait>(ReasonId.StillReceivingWal);

    [Theory]
    [InlineData(RemoteServerState.Standby, ReplicationState.Streaming, ReasonId.AcquiringAsBestCandidate)]
    [InlineData(RemoteServerState.Stopped, ReplicationState.Streaming, ReasonId.PrimaryMayBeRunning)]
    [InlineData(RemoteServerState.Rejected, ReplicationState.None, ReasonId.PrimaryMayBeRunning)]
    [InlineData(RemoteServerState.Unreachable, ReplicationState.None, ReasonId.PrimaryMayBeRunning)]
    public void UsesResponseOfServer_WhenPeerAppearsToStream(
        RemoteServerState server,
        ReplicationState state,
        ReasonId expected
    ) =>
        Assert.Equal(
            expected,
            Decider.Decide(WithServer(Candidate("a", state, isPeerHung: false), server)).Decision.Reason.Id
        );

    [Fact]
    public void Waits_WhenServerIsPrimaryAndNoReplicaStreams() =>
        WithServer(Candidate("a", ReplicationState.None, isPeerHung: false), RemoteServerState.Primary)
            .WithPeer("c", Given.DefaultLsn.Value)
            .AssertDecision<Decision.Wait>(ReasonId.StillReceivingWal);

    [Theory]
    [InlineData(true, ReasonId.AcquiringAsBestCandidate)]
    [InlineData(false, ReasonId.PrimaryMayBeRunning)]
    public void TrustsRefusedConnection_UnlessWorkingReceiverStreams(bool isHung, ReasonId expected)
    {
        var given = WithServer(Candidate("a", ReplicationState.None, isPeerHung: false), RemoteServerState.Stopped)
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { RunsHaAgent = true })] })
            .WithPeer("c", Given.DefaultLsn.Value, change: peer =>
                peer with
                {
                    IsStreaming = true,
                    HasWriteFault = isHung,
                }
            );
        Assert.Equal(expected, Decider.Decide(given).Decision.Reason.Id);
    }

    [Theory]
    [InlineData(0, ReasonId.AcquiringAsBestCandidate)]
    [InlineData(100, ReasonId.PrimaryMayBeRunning)]
    public void TrustsLaggingReceiver_OnlyIfItHasAdvanced(ulong receivedBytes, ReasonId expected)
    {
        var published = new Lsn(Given.DefaultLsn.Value - 1000);
        var given = WithServer(Candidate("a", ReplicationState.None, isPeerHung: false), RemoteServerState.Stopped)
            .WithCluster(WithPublishedPositions)
            .WithState(s => s.With(new() { LastWithLeader = WithPublishedPositions(Given.Replica().Build().Cluster!) }))
            .WithPeer("c", published.Value + receivedBytes, change: peer => peer with { IsStreaming = true });

        Assert.Equal(expected, Decider.Decide(given).Decision.Reason.Id);

        ClusterState WithPublishedPositions(ClusterState cluster) =>
            cluster with
            {
                Members = [.. cluster.Members.Select(m => m with { RunsHaAgent = true, Position = published })],
            };
    }

    [Fact]
    public void IgnoresOwnHungReceiver_WhenServerHasStopped() =>
        WithServer(Candidate("a", ReplicationState.Streaming, isPeerHung: false), RemoteServerState.Stopped)
            .WithUnreachablePeer("c")
            .WithWriteFault(WriteFault.RecoveryHung, seconds: 3)
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    private static Given WithServer(Given given, RemoteServerState server) => given.WithPeerServer("a", server);

    private static Given Candidate(string? upstream, ReplicationState state, bool isPeerHung, bool isHung = false)
    {
        var follow = upstream is null ? null : new Upstream(new(upstream), $"postgres://{upstream}");
        var applied = new AppliedConfiguration(Pid: 4711, AsPrimary: false, follow, SettingsVersion: 0);
        var sql = Given.Replica().Build().Sql()! with { ReplicationState = state, IsWalReceiverHung = isHung };
        return Given
            .Replica()
            .WithLeaderLost()
            .WithUnreachablePeer("a", PeerFailure.Refused)
            .WithPeer("c", Given.DefaultLsn.Value, change: peer =>
                peer with
                {
                    IsStreaming = true,
                    IsWalReceiverHung = isPeerHung,
                }
            )
            .WithState(s => s.With(new() { AppliedConfiguration = applied }))
            .With(view => view with { Postgres = view.Postgres with { Sql = sql } });
    }
}
