using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>
/// Checks for evidence that the local server must not become primary. The election and the write gate use the same
/// checks, so that a node does not acquire a lock that it would have to release.
/// </summary>
/// <remarks>
/// Each <c>Check</c> method returns the reason for its objection, or null if it has none. See
/// docs/adr/0027-write-gate.md.
/// </remarks>
internal static class Eligibility
{
    /// <summary>
    /// The longest time that the WAL position must stay unchanged before a connected primary is presumed dead.
    /// </summary>
    private static readonly TimeSpan LongestQuietTime = TimeSpan.FromSeconds(5);

    /// <summary>Returns whether an operator has named this node in a manual failover.</summary>
    public static bool IsForced(NodeView view) => view.RequestNamesMe() && view.Request() is { IsSwitchover: false };

    /// <summary>Returns whether this node has detected a rollback of the DCS, or another member reports one.</summary>
    public static bool IsDcsInDoubt(NodeView view) =>
        view.State.Store.Rollback is not null
        || (view.Cluster?.Members.Any(member => member.ReportsDcsRollback && member.Name != view.Self) ?? false);

    /// <summary>
    /// Checks whether this node may try to acquire the lock now. These checks also apply to a requested candidate.
    /// </summary>
    public static Reason? CheckCandidacy(NodeView view)
    {
        if ((WhyNotLead.Barred(view) ?? FailsafeView.WhyBound(view)) is { } reason)
        {
            return reason;
        }

        if (!view.Position().IsKnown)
        {
            return ReasonId.PositionUnknown;
        }

        if (view.RequestNamesMe() && view.Request() is { IsSwitchover: true } && SyncElection.MayLackCommits(view))
        {
            return ReasonId.NotSynchronous;
        }

        var leadership = view.State.Leadership;
        if (view.At < leadership.HoldBackUntil && !view.RequestNamesMe())
        {
            return new Reason(ReasonId.HeldBack, new Facts { At = leadership.HoldBackUntil });
        }

        // Back off after a failed attempt to acquire the lock.
        return view.RenewalDue() ? null : new Reason(ReasonId.HeldBack, new Facts { At = leadership.RenewAt });
    }

    /// <summary>
    /// Checks the conditions for an automatic failover: synchronous mode, <c>maximum_lag_on_failover</c> and
    /// <c>check_timeline</c>.
    /// </summary>
    /// <param name="view">A view in which the DCS is available.</param>
    public static Reason? CheckAutomaticFailover(NodeView view)
    {
        if (SyncElection.MayLackCommits(view))
        {
            return ReasonId.NotSynchronous;
        }

        // In a standby cluster the lag is not checked, because the last leader's WAL may have been rewound since.
        var cluster = view.Cluster!;
        var optime = view.Settings.Standby is null ? cluster.Status.Optime : Lsn.Unknown;
        if (optime.IsKnown && optime.AheadOf(view.Position()) > view.Settings.MaximumLagOnFailover)
        {
            var facts = new Facts
            {
                Mine = view.Position(),
                Theirs = optime,
                Bound = view.Settings.MaximumLagOnFailover,
            };
            return new Reason(ReasonId.LagTooLarge, facts);
        }

        if (view.Settings.CheckTimeline && (!view.Timeline().IsKnown || view.Timeline() < cluster.ClusterTimeline))
        {
            var facts = new Facts { MyTimeline = view.Timeline(), TheirTimeline = cluster.ClusterTimeline };
            return new Reason(ReasonId.TimelineBehind, facts);
        }

        return null;
    }

    /// <summary>
    /// Checks that the data has not been restored to an older state, and that the DCS has not lost track of a later
    /// leader.
    /// </summary>
    public static Reason? CheckData(NodeView view)
    {
        if (view.Settings.Standby is not null)
        {
            return null;
        }

        if ((CheckPosition(view) ?? CheckOwnTimeline(view)) is { } behind)
        {
            return behind;
        }

        if (view.State.Data.Record.IsUnverified)
        {
            return ReasonId.DataUnverified;
        }

        // If the DCS knows the newest timeline, then /history, /sync and maximum_lag_on_failover decide instead.
        var newest = NewestTimeline(view);
        return view.Timeline().IsKnown && newest > view.Cluster?.HighestTimeline
            ? CheckTimeline(view.Timeline(), newest)
            : null;
    }

    /// <summary>
    /// Returns whether this node must omit its position from REST responses, so that the other members neither wait for
    /// it nor count it toward a quorum.
    /// </summary>
    public static bool MustWithholdPosition(NodeView view) =>
        !IsForced(view) && CheckData(view) is { } why && (why.Id == ReasonId.DataUnverified || !view.LeaderIsAnother());

    /// <summary>Checks that the local WAL reaches the highest position that this node is known to have had.</summary>
    public static Reason? CheckPosition(NodeView view)
    {
        if (view.State.Data is not { BehindAt: { } end, Record.Reached: var reached })
        {
            return null;
        }

        var facts = new Facts
        {
            Mine = end.Lsn,
            MyTimeline = end.Timeline,
            Theirs = reached.Lsn,
            TheirTimeline = reached.Timeline,
        };
        return new Reason(ReasonId.DataBehind, facts);
    }

    public static Reason? CheckTimeline(Timeline own, Timeline newest) =>
        newest > own
            ? new Reason(ReasonId.NewerTimelineKnown, new Facts { MyTimeline = own, TheirTimeline = newest })
            : null;

    /// <summary>
    /// Returns the timeline of the most recent leader according to this node's record, the member keys, and the polled
    /// members.
    /// </summary>
    public static Timeline NewestTimeline(NodeView view)
    {
        var byRecord = (view.Cluster?.Members ?? []).Select(member => member.ClusterTimeline);
        var byAnswer = Answers(view).Where(peer => !IsDiverged(peer.Answer)).Select(peer => LedOn(view, peer.Answer));
        return Timeline.Max([view.State.Data.Record.ClusterTimeline, .. byRecord, .. byAnswer]);
    }

    /// <summary>
    /// Checks that no other member is a primary. A member's poll response takes precedence over its member key.
    /// </summary>
    public static Reason? CheckOtherPrimaries(NodeView view)
    {
        var answers = FreshAnswers(view).ToDictionary(peer => peer.Name, peer => peer.Answer);
        var byAnswer = answers.Where(peer => !peer.Value.InRecovery).Select(peer => peer.Key);
        var byRecord = (view.Cluster?.Members ?? [])
            .Where(member => MayAcceptWrites(view, member) && !answers.ContainsKey(member.Name))
            .Select(member => member.Name);
        var primary = byAnswer
            .Concat(byRecord)
            .Where(name => name != view.Self)
            .OrderBy(name => name.Value, StringComparer.Ordinal);
        return primary.FirstOrDefault() is { IsNobody: false } other
            ? new Reason(ReasonId.AnotherIsPrimary, new Facts { Node = other })
            : null;
    }

    /// <summary>Checks that the previous primary is not still running without an agent to fence it.</summary>
    public static Reason? CheckIncomingWal(NodeView view)
    {
        if (view.Settings.Standby is not null || HasSteppedDown(view))
        {
            return null;
        }

        return IsReceivingWal(view) || IsConnectedToPrimaryWithoutAgent(view) ? ReasonId.WalStillArrives : null;
    }

    /// <summary>Returns the responses of the last poll that are still recent.</summary>
    public static IEnumerable<(NodeName Name, PeerAnswer.Answered Answer)> FreshAnswers(NodeView view) =>
        Answers(view).Where(peer => Candidates.IsFresh(view, peer.Name, since: default));

    public static bool IsDiverged(PeerAnswer.Answered answer) => answer.State == Wire.StateText(PostgresState.Diverged);

    private static IEnumerable<(NodeName Name, PeerAnswer.Answered Answer)> Answers(NodeView view) =>
        from reading in view.State.Peers.Answers.Values
        where reading.Answer is PeerAnswer.Answered
        orderby reading.Name.Value
        select (reading.Name, (PeerAnswer.Answered)reading.Answer);

    /// <summary>
    /// Returns the cluster's timeline according to a member. Patroni reports only its own timeline, which may come from
    /// a manual promotion, so that value is used only if the DCS or the lock is in doubt.
    /// </summary>
    private static Timeline LedOn(NodeView view, PeerAnswer.Answered answer)
    {
        if (answer.ClusterTimeline is { IsKnown: true } known)
        {
            return known;
        }

        var isInherited = view.HasKey() && view.State.Leadership.Origin == LockOrigin.Inherited;
        return (isInherited || IsDcsInDoubt(view)) && !answer.Tags.NoFailover ? answer.Timeline : Timeline.Unknown;
    }

    /// <summary>
    /// Returns whether the last leader is this node, is in recovery, or has released the lock and stopped its server.
    /// </summary>
    /// <remarks>A leader key that was deleted by hand also looks like a release.</remarks>
    private static bool HasSteppedDown(NodeView view)
    {
        if (view.State.Store.Loss is not { } loss)
        {
            return false;
        }

        var answer = Candidates.Of(view, loss.Leader)?.Answer;
        var isDown =
            view.Cluster?.Find(loss.Leader) is { IsRunning: false, IsUnreadable: false }
            || answer is PeerAnswer.Unreachable { Why: PeerSilence.NoPosition };
        return loss.Leader == view.Self
            || answer is PeerAnswer.Answered { InRecovery: true }
            || (loss.ByExpiry == false && isDown);
    }

    /// <summary>
    /// A <c>stopping</c> primary is harmless in a switchover, because it stops before the lock is released. If it was
    /// running when it lost the lock, it is still being fenced and may accept writes.
    /// </summary>
    private static bool MayAcceptWrites(NodeView view, Member member)
    {
        var wasRunning = view.State.Store.LastLed?.Find(member.Name) is { IsRunning: true };
        var isBeingFenced = wasRunning && view.At < view.State.Store.Loss?.At + view.Settings.RetryTimeout;
        var isUp = member.State is "running" or "restarting" || (member.State == "stopping" && isBeingFenced);
        return member.IsPrimaryByRole && isUp;
    }

    /// <summary>
    /// If another member has more WAL on a timeline that this server wrote, then this server has lost WAL.
    /// </summary>
    private static Reason? CheckOwnTimeline(NodeView view)
    {
        if (
            view.Sql() is not { InRecovery: true, Position.IsKnown: true } sql
            || sql.Timeline != view.State.Lineage.WroteOn
        )
        {
            return null;
        }

        var ahead = view.Cluster?.Members.FirstOrDefault(member =>
            member is { IsRunning: true, Position.IsRecordEnd: true }
            && member.Name != view.Self
            && member.Timeline == sql.Timeline
            && member.Position > sql.Position
        );
        return ahead is null
            ? null
            : new Reason(
                ReasonId.AnotherHasMoreWal,
                new Facts
                {
                    Node = ahead.Name,
                    Mine = sql.Position,
                    Theirs = ahead.Position,
                }
            );
    }

    private static bool IsReceivingWal(NodeView view)
    {
        var quietTime = TimeSpan.FromTicks(Math.Min(LongestQuietTime.Ticks, view.Settings.Ttl.Ticks / 4));
        return view.Sql() is { ReplicationState: "streaming" } sql
            && view.State.Standstill is { } standstill
            && sql.AskedAt < standstill.Since + quietTime;
    }

    /// <summary>Returns whether the agent of the last primary is down while its PostgreSQL still runs.</summary>
    /// <remarks>
    /// A refused connection to the agent shows that the host is up. That host would have closed the replication
    /// connections if PostgreSQL had exited.
    /// </remarks>
    private static bool IsConnectedToPrimaryWithoutAgent(NodeView view)
    {
        if (
            view.State.Store is not { Loss.Leader: var leader, LastLed.LeaderMember.IsPrimaryByRole: true }
            || Candidates.Of(view, leader)?.Answer is not PeerAnswer.Unreachable { Why: PeerSilence.Refused }
        )
        {
            return false;
        }

        var isLocalStreaming =
            view.Sql() is { ReplicationState: "streaming" } && view.State.Server.Applied?.Follow?.Name == leader;
        return isLocalStreaming
            || FreshAnswers(view).Any(peer => peer.Answer is { IsStreaming: true, Tags.ReplicateFrom.IsNobody: true });
    }
}
