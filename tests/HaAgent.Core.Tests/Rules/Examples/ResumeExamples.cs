using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for the election on <c>b</c> after <c>a</c> has lost its lease in a pause.</summary>
internal static class ResumeExamples
{
    public static readonly RuleExample[] All =
    [
        Waits("The paused leader's host does not respond", Resumed()),
        Waits(
            "This agent has started after the pause",
            Resumed().WithState(s => s with { Dcs = s.Dcs.WithoutFormerLeader() })
        ),
        Waits("Only the agent's port refuses connections", Resumed().WithUnreachablePeer("a", PeerFailure.Refused)),
        Waits("The agent responds without a position", Resumed().WithUnreachablePeer("a", PeerFailure.NoPosition)),
        Waits("The server rejects the query", Resumed().WithPeerServer("a", RemoteServerState.Rejected)),
        Waits(
            "Another standby can confirm the commits",
            Resumed().WithSyncStandbys(quorum: 1, "b", "c").WithPeer("c", 1)
        ),
        Waits("The leader has recorded local commits", Resumed(commitsWait: false).WithSyncStandbys(quorum: 0, "b")),
        Waits(
            "A role commits locally",
            Resumed()
                .WithSyncStandbys(quorum: 0, "b")
                .With(v =>
                    v with
                    {
                        Postgres = v.Postgres with { Sql = v.Sql()! with { HasLocalCommitOverride = true } },
                    }
                )
        ),
        Waits("The leader runs Patroni, and its last member key showed the pause", AfterSeeing(leaderPauses: true)),
        Acquires("The paused leader's server has exited", Resumed().WithPeerServer("a", RemoteServerState.Stopped)),
        Acquires("The paused leader's server is in recovery", Resumed().WithPeerServer("a", RemoteServerState.Standby)),
        Acquires("Every commit of the paused leader waits for this node", Resumed().WithSyncStandbys(quorum: 0, "b")),
        Acquires("The leader runs Patroni, and has published the end of the pause", AfterSeeing(leaderPauses: false)),
        Expect<Decision.AcquireLock>(
            ReasonId.AcquiringAsRequestedCandidate,
            "A manual failover overrides the wait for a paused leader",
            Resumed().WithFailoverRequest("", "b")
        ),
    ];

    private static RuleExample Waits(string situation, Given given) =>
        Expect<Decision.Wait>(ReasonId.PrimaryMissedResume, situation, given);

    private static RuleExample Acquires(string situation, Given given) =>
        Expect<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate, situation, given);

    private static Given Election() =>
        Given
            .Replica()
            .WithLeaderLost()
            .WithoutOldPrimary()
            .WithUnreachablePeer("a")
            .WithPeer("c", Given.DefaultLsn.Value);

    private static Given Resumed(bool commitsWait = true) =>
        Election()
            .WithCluster(c =>
                c with
                {
                    Status = c.Status with { Primary = Given.PrimaryAddress, Paused = new(new("a"), commitsWait) },
                }
            );

    /// <summary>Builds an election after a pause, and after one more snapshot with the leader's member key.</summary>
    private static Given AfterSeeing(bool leaderPauses)
    {
        var paused = Given.Replica().Build().Cluster!;
        var resumed = paused with
        {
            Members = paused.Members.SetItem(0, paused.Members[0] with { Pause = leaderPauses }),
        };
        return Election()
            .WithState(s =>
                s with
                {
                    Dcs = s.Dcs.WithPause(paused, isPaused: true).WithPause(resumed, isPaused: false),
                }
            );
    }
}
