using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Node.Decision;

namespace HaAgent.Core.Operations;

/// <summary>See docs/adr/0027-write-gate.md.</summary>
internal static class WriteGate
{
    /// <summary>
    /// The timeout for polling the members when their responses are only additional evidence and clients are waiting
    /// for a primary.
    /// </summary>
    private static readonly TimeSpan ShortPoll = TimeSpan.FromMilliseconds(100);

    /// <summary>Checks a stopped server whose node holds the lock.</summary>
    /// <returns>Null if the server may start as primary; otherwise what to do instead.</returns>
    public static Decision? BeforeStart(NodeView view)
    {
        if (view.Directory()?.WalEnd is not { } end)
        {
            return new Wait(ReasonId.GateReadsWal);
        }

        var stoppedAt = (view.Postgres.Process as ServerProcess.None)?.Since ?? default;
        var refusal = Refuse(view, Eligibility.CheckData(view) ?? CheckRollback(view))
            ?? (IsPlannedRestart(view, stoppedAt) ? null : Poll(view, since: stoppedAt))
            ?? Refuse(view, Eligibility.CheckOtherPrimaries(view) ?? CheckTimeline(view) ?? CheckMembers(view, end));
        return refusal ?? RecoverFirstIfUnproven(view, end);
    }

    /// <summary>Checks a replica whose node holds the lock.</summary>
    /// <returns>Null if the server may be promoted; otherwise what to do instead.</returns>
    public static Decision? BeforePromotion(NodeView view)
    {
        var origin = Eligibility.IsForced(view) ? LockOrigin.ManualFailover : view.State.Leadership.Origin;
        return origin switch
        {
            LockOrigin.ManualFailover => Poll(view, since: default)
                ?? Refuse(view, Eligibility.CheckOtherPrimaries(view)),
            LockOrigin.Inherited => Refuse(view, Eligibility.CheckData(view) ?? CheckRollback(view))
                ?? Poll(view, since: default)
                ?? Refuse(view, Eligibility.CheckOtherPrimaries(view) ?? CheckInPlaceOfElection(view)),

            // The election, or the previous leader, has just compared this node with the other members.
            _ => Refuse(view, Eligibility.CheckData(view) ?? Eligibility.CheckOtherPrimaries(view)),
        };
    }

    /// <summary>
    /// Returns whether the primary has just shut down cleanly for a restart. Its shutdown checkpoint follows all WAL
    /// that it sent, so no member can have more.
    /// </summary>
    private static bool IsPlannedRestart(NodeView view, Instant stoppedAt)
    {
        var isRestart = view.State.Operation is Restart { AsPrimary: true, Pid: not 0 } && !view.Paused();
        var hasJustShutDown =
            view.Directory() is { State: ControlState.ShutDown } && view.At < stoppedAt + Candidates.Fresh;
        return isRestart && hasJustShutDown && view.State.Leadership.Origin == LockOrigin.Incumbent;
    }

    private static ReleaseLease? Refuse(NodeView view, Reason? objection)
    {
        if (objection is not { } why)
        {
            return null;
        }

        var holdBack = why.Id switch
        {
            // A primary that was fenced because this node held the lock needs time to restart as a replica and join the
            // election.
            ReasonId.AnotherIsPrimary => view.Settings.Ttl,

            // Nothing is wrong with this node, and the election has its own wait after a rollback.
            ReasonId.LockFromRollback => TimeSpan.Zero,
            _ => view.Settings.LoopWait,
        };
        return new ReleaseLease(FinalPosition: Lsn.Unknown, holdBack, why);
    }

    private static Decision? Poll(NodeView view, Instant since)
    {
        var members = OtherMembers(view);
        if (Candidates.AreFresh(view, members, since))
        {
            return null;
        }

        var timeout = view.State.Leadership.Origin == LockOrigin.Inherited ? Candidates.Timeout : ShortPoll;
        return view.State.Peers.AskingSince is null
            ? new AskPeers(members, timeout, ReasonId.GatePollsMembers)
            : new Wait(ReasonId.GatePollsMembers, Candidates.LookAgain(view));
    }

    /// <summary>
    /// Includes members with <c>nofailover</c>: they cannot lead, but they may have WAL that this node lacks.
    /// </summary>
    private static ImmutableArray<PeerAddress> OtherMembers(NodeView view) =>
        [
            .. from member in (view.Cluster ?? view.State.Store.Last)?.Members ?? []
            where member.Name != view.Self && member.ApiUrl is not null
            select new PeerAddress(member.Name, member.ApiUrl!),
        ];

    private static Reason? CheckRollback(NodeView view) =>
        view.State.Leadership.Origin == LockOrigin.Inherited && Eligibility.IsDcsInDoubt(view)
            ? ReasonId.LockFromRollback
            : null;

    /// <summary>
    /// A start as primary continues the old timeline, which is wrong if another member has been promoted since.
    /// </summary>
    private static Reason? CheckTimeline(NodeView view) =>
        Eligibility.CheckTimeline(
            view.DirectoryTimeline(),
            Timeline.Max(Eligibility.NewestTimeline(view), view.Cluster?.ClusterTimeline ?? default)
        );

    /// <summary>
    /// Checks that no member has more WAL on this timeline, or on a later one of the cluster's history.
    /// </summary>
    private static Reason? CheckMembers(NodeView view, WalPosition own)
    {
        foreach (var (name, answer) in Eligibility.FreshAnswers(view))
        {
            var isComparable = view.Running()
                ? !AbandonedBranch.Holds(view, name, answer.Timeline, answer.Position)
                : answer.Timeline == own.Timeline;
            var isAhead = own.Lsn.IsKnown && answer.Position > own.Lsn;
            if (isComparable && isAhead && !Eligibility.IsDiverged(answer))
            {
                var facts = new Facts
                {
                    Node = name,
                    Mine = own.Lsn,
                    Theirs = answer.Position,
                };
                return new Reason(ReasonId.AnotherHasMoreWal, facts);
            }
        }

        return null;
    }

    /// <summary>
    /// Checks a replica that got the lock without an election. Unlike an elected replica, it may not lag at all.
    /// </summary>
    private static Reason? CheckInPlaceOfElection(NodeView view)
    {
        if (SyncElection.MayLackCommits(view) || SyncElection.VotesMissing(view) > 0)
        {
            return ReasonId.NotElectable;
        }

        var optime = view.Cluster?.Status.Optime ?? Lsn.Unknown;
        if (optime.IsRecordEnd && optime > view.Position())
        {
            return new Reason(ReasonId.BehindStatus, new Facts { Mine = view.Position(), Theirs = optime });
        }

        return Eligibility.CheckTimeline(view.Timeline(), view.Cluster?.ClusterTimeline ?? default)
            ?? CheckMembers(view, new WalPosition(view.Timeline(), view.Position()))
            ?? Eligibility.CheckIncomingWal(view);
    }

    /// <summary>
    /// Starts the server as a standby, to be promoted to a new timeline, unless it is proven to have the most WAL.
    /// </summary>
    /// <remarks>
    /// An unreachable member may have more WAL on the current timeline. PostgreSQL would let that member stream and
    /// acknowledge commits that it never received. On a new timeline, its divergence is detected.
    /// </remarks>
    private static StartJob? RecoverFirstIfUnproven(NodeView view, WalPosition end)
    {
        if (view.Paused() || view.State.Leadership.Origin != LockOrigin.Inherited || Doubt(view, end) is not { } doubt)
        {
            return null;
        }

        var start = new JobSpec.StartReplica(
            Follow: null,
            view.Settings.PgCtlTimeout,
            "restarting after failure",
            view.LedFrom()
        );
        return new StartJob(start, new Reason(ReasonId.GateRecoversFirst, new Facts { Text = doubt }));
    }

    private static string? Doubt(NodeView view, WalPosition end)
    {
        if (!end.Lsn.IsKnown)
        {
            return "the end of the local WAL cannot be read";
        }

        var unreachable = OtherMembers(view)
            .Where(peer => Candidates.Of(view, peer.Name)?.Answer is not PeerAnswer.Answered);
        return unreachable.Select(peer => $"{peer.Name} did not report its WAL position").FirstOrDefault();
    }
}
