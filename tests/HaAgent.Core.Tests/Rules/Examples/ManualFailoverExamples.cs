using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.RuleExample;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Rule examples for a manual failover to <c>b</c>, while <c>c</c> has more WAL.</summary>
internal static class ManualFailoverExamples
{
    private static readonly ulong Ahead = Given.DefaultLsn.Value + 100;

    private static readonly RuleExample[] CandidateExamples =
    [
        Refuses("Another standby has more WAL", Requested()),
        Refuses("The synchronous standby has more WAL", Requested().WithSyncStandbys(quorum: 0, "c")),
        Refuses("/sync lists no standby, and another one has more WAL", Requested().WithSyncStandbys(quorum: 0)),
        Refuses(
            "The candidate is the synchronous standby, but a role commits locally",
            Requested()
                .WithSyncStandbys(quorum: 0, "b")
                .With(v =>
                    v with
                    {
                        Postgres = v.Postgres with { Sql = v.Sql()! with { HasLocalCommitOverride = true } },
                    }
                )
        ),
        Refuses("Another standby has more WAL during a pause", Requested().Paused()),
        Refuses(
            "The candidate has the higher LSN, but on an abandoned branch",
            Requested().WithPeer("c", 0x4000100, timeline: 2).WithSwitchPoint(0x4000000)
        ),
        Expect<Decision.PollPeers>(
            ReasonId.PollingPeers,
            "The candidate of a manual failover has not polled an asynchronous standby",
            Leaderless().WithSyncStandbys(quorum: 0).WithFailoverRequest("", "b")
        ),
        Acquires(
            "The request allows the loss of WAL",
            Requested().WithCluster(c => c with { Failover = c.Failover with { AllowDataLoss = true } })
        ),
        Acquires("The member with more WAL is down", Requested().WithUnreachablePeer("c")),
        Acquires(
            "The member with more WAL has nofailover",
            Requested().WithPeer("c", Ahead, tags: t => t with { NoFailover = true })
        ),
        Acquires(
            "The other member's WAL is on an abandoned branch",
            Requested().WithSwitchPoint(Given.DefaultLsn.Value)
        ),
        Acquires("The candidate is the synchronous standby", Requested().WithSyncStandbys(quorum: 0, "b")),
        Acquires(
            "The candidate lacks only the shutdown checkpoint",
            Requested().WithCluster(c => c with { Status = c.Status with { FinalTimeline = new(1) } })
        ),
    ];

    private static readonly RuleExample[] AdmissionExamples =
    [
        Rejects("Without a leader, another standby has more WAL", Leaderless().WithPeer("c", Ahead)),
        Rejects(
            "The receiving standby has more WAL",
            Given.Replica("c").Running(inRecovery: true, Ahead).WithUnreachablePeer("a").WithAllPeersPolled()
        ),
        Rejects("The candidate does not stream from the healthy leader", Leader(candidateStreams: false)),
        Admits("The candidate streams from the healthy leader", Leader(candidateStreams: true)),
        Admits("The operator allows the loss", Leader(candidateStreams: false), allowDataLoss: true),
        Expect<Decision.PollPeers>(
            ReasonId.RequestPollingCandidates,
            "A manual failover arrives, and another standby has not been polled",
            Leaderless().WithRestRequest(new OperatorRequest.Failover(new("b")))
        ),
    ];

    public static readonly RuleExample[] All = [.. CandidateExamples, .. AdmissionExamples];

    private static RuleExample Refuses(string situation, Given given) =>
        Expect<Decision.ClearFailoverRequest>(ReasonId.FailoverWouldLoseWal, situation, given);

    private static RuleExample Acquires(string situation, Given given) =>
        Expect<Decision.AcquireLock>(ReasonId.AcquiringAsRequestedCandidate, situation, given);

    private static RuleExample Rejects(string situation, Given given) =>
        Expect<Decision.RejectRequest>(
            ReasonId.RequestRejected,
            situation,
            given.WithRestRequest(new OperatorRequest.Failover(new("b")))
        );

    private static RuleExample Admits(string situation, Given given, bool allowDataLoss = false) =>
        Expect<Decision.AdmitRequest>(
            ReasonId.RequestAdmitted,
            situation,
            given.WithRestRequest(new OperatorRequest.Failover(new("b"), allowDataLoss))
        );

    private static Given Leaderless() => Given.Replica().WithLeaderLost().WithUnreachablePeer("a", PeerFailure.Refused);

    private static Given Requested() => Leaderless().WithPeer("c", Ahead).WithFailoverRequest("", "b");

    private static Given Leader(bool candidateStreams) =>
        Given
            .Primary()
            .Running(inRecovery: false, Ahead)
            .WithPeer("b", Given.DefaultLsn.Value, change: b => b with { IsStreaming = candidateStreams })
            .WithPeer("c", Ahead);

    private static Given WithSwitchPoint(this Given given, ulong lsn) =>
        given.WithCluster(c => c with { History = [new HistoryLine(new(1), new Lsn(lsn), "", null, null)] });
}
