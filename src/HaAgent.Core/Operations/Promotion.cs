using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>
/// This node has the leader key, and its PostgreSQL is in recovery: ask the operator's <c>pre_promote</c> script, reserve the number of the new
/// timeline, promote.
/// </summary>
/// <remarks>How far it has come is a part of the lease (<see cref="PromotionState"/>) and ends with it.</remarks>
internal static class Promotion
{
    /// <summary>
    /// The script said no, or the promotion did not come off: others need not wait for this node. Also when its server has ended over it.
    /// </summary>
    public static readonly Rule GiveUp = new("R13", v => v.HasLease() && (v.HasKey() || !v.Running())
            ? v.State.Promotion.Step switch
            {
                // Who refused gets no second chance before the others had theirs.
                PromotionStep.Refused => new ReleaseLease(default, v.Settings.Ttl, ReasonId.PrePromoteRefused),
                PromotionStep.CalledOff => new ReleaseLease(default, v.Settings.LoopWait, ReasonId.PrePromoteCalledOff),
                PromotionStep.Failed => new ReleaseLease(
                    default,
                    v.Running() ? v.Settings.Ttl : v.Settings.LoopWait,
                    ReasonId.PromoteFailed
                ),
                _ => null,
            }
            : null);

    public static readonly ImmutableArray<Rule> Rules =
    [
        new("R10", v =>
            v.HasKey() && (v.HasLease() || v.Paused()) && v.State.Server.IsPromotionIssued
                ? new Wait(v.Paused() ? ReasonId.PauseWaitingToPromote : ReasonId.PromoteStillRunning)
                : null
        ),
        // Still there after the key was won, the request would have this node ask again at once.
        new("R12", v =>
            v.HasKey() && v.RequestNamesMe() && v.State.Promotion.Step is PromotionStep.Refused or PromotionStep.Failed
                ? Switchover.Clear(
                    v,
                    v.State.Promotion.Step == PromotionStep.Failed ? ReasonId.PromoteFailed : ReasonId.PrePromoteRefused
                )
                : null
        ),
        GiveUp,
        Rule.Automatic("R15", v =>
            HoldsKey(v) && WhyNotLead.Barred(v) is { } why ? new ReleaseLease(default, v.Settings.Ttl, why) : null
        ),
        // Each of those commits was acknowledged to a client, and nobody will bring them once this server is a primary.
        new("R18", v =>
            HoldsKey(v) && MayPromote(v) && v.State.FormerRemote is { } remote
                ? new StartJob(
                    new JobSpec.ReceiveRest(remote),
                    new(ReasonId.RemoteMayHaveMore, new() { Node = remote.Name })
                )
                : null
        ),
        new("R19", v => HoldsKey(v) && MayPromote(v) ? WriteGate.BeforePromotion(v) : null),
        // Only the holder of the key promotes, and not past the instant at which it would have to stop again (S3). The number is reserved before,
        // so that a leader that dies at once has not taken it in secret.
        new("R20", v => HoldsKey(v) && MayPromote(v)
                ? Begin.WhenTooLate(v)
                    ?? (
                        MustAskScript(v)
                            ? new StartJob(
                                new JobSpec.PrePromote(
                                    v.Settings.Commands.PrePromote,
                                    Begin.StartTimeout(v),
                                    RequestSeen(v)
                                ),
                                ReasonId.PrePromoteAsked
                            )
                        : NextTimeline.MustBeReserved(v) ? NextTimeline.Reserve(v)
                        : !SyncView.CommitsWouldWait(v) ? new Wait(ReasonId.PromoteAwaitsCheckpointer)
                        : new StartJob(
                            new JobSpec.Promote(
                                NextTimeline.Of(v),
                                v.State.Leadership.Authority.FenceAt,
                                SyncView.NamesToBeginWith(v)
                            ),
                            ReasonId.PromoteWonTheLease
                        )
                    )
                : null),
        new("U70", v => v.Paused() && v.HasKey()
                ? v.RequestNamesMe()
                    ? new Wait(ReasonId.PauseWaitingToPromote)
                    : new ReleaseLease(default, v.Settings.LoopWait, ReasonId.PauseReleaseNotPrimary)
                : null),
    ];

    /// <summary>
    /// What the script is asked about will not come: the key is not held any more, the server is gone, or this node is not to lead after
    /// all. Never true of a view in which it would be begun.
    /// </summary>
    public static bool IsPointless(NodeView v, JobSpec.PrePromote asked) =>
        !v.HasLease()
        || v.LeaderIsAnother()
        || v.Unlocked()
        || !v.Running()
        || WhyNotLead.Barred(v) is not null
        || (v.GuardIsGone() && !v.Paused())
        || IsForAnother(v, asked.Request)
        || (v.Paused() && !v.RequestNamesMe() && AnotherIsPrimary(v));

    private static bool HoldsKey(NodeView v) => v.HasKey() && v.HasLease();

    /// <summary>
    /// Under pause only whom an operator has named, or where the script was asked before the pause and no other is primary: to stop there
    /// would leave nobody.
    /// </summary>
    private static bool MayPromote(NodeView v) =>
        !v.Paused()
        || (
            WhyNotLead.Barred(v) is null
            && (v.RequestNamesMe() || (v.State.Promotion.Step == PromotionStep.Agreed && !AnotherIsPrimary(v)))
        );

    /// <summary>There is one, and it was not asked under this lease.</summary>
    private static bool MustAskScript(NodeView v) =>
        !v.Settings.Commands.PrePromote.IsEmpty && v.State.Promotion.Step != PromotionStep.Agreed;

    /// <summary>In a pause no fence ends it: an operator may have started it by hand.</summary>
    private static bool AnotherIsPrimary(NodeView v) =>
        v.Cluster is { } cluster
        && cluster.Members.Any(member => member.Name != v.Self && member is { IsRunning: true, IsPrimaryByRole: true });

    private static bool IsForAnother(NodeView v, DcsVersion seen) =>
        v.Request() is { } request
        && request.Version != seen
        && request.Candidate != v.Self
        && (request.Leader == v.Self || (request.Leader.IsNobody && !request.Candidate.IsNobody));

    private static DcsVersion RequestSeen(NodeView v) => v.Cluster?.Failover.Version ?? DcsVersion.Absent;
}
