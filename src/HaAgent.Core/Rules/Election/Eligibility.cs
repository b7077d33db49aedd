using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>
/// Answers whether this node stands for election, and if not, why. The checks of the data run again just before the
/// server becomes writable (the write gate), so that a node does not acquire a lock that it would have to release.
/// </summary>
/// <remarks>
/// A node that is not eligible does not try to acquire the lock. What the other members see depends on the reason:
/// <list type="bullet">
/// <item>For a <see cref="LastingIneligibility"/>, the node publishes the <c>nofailover</c> tag.</item>
/// <item>If its data is in doubt, the node omits its WAL position (<see cref="MustWithholdPosition"/>).</item>
/// <item>For any other reason, such as its lag or an abstention after a release, the node just waits.</item>
/// </list>
/// Each <c>Check</c> method returns the first reason why the server must not become primary, or null if it finds none.
/// The corresponding <c>Find</c> method returns every reason. See docs/develop/adr/0027-write-gate.md.
/// </remarks>
internal static class Eligibility
{
    /// <summary>Returns whether an operator has named this node in a manual failover.</summary>
    public static bool IsManualFailoverCandidate(NodeView view) =>
        view.IsRequestedCandidate() && view.GetFailoverRequest() is { IsSwitchover: false };

    /// <summary>
    /// Checks whether this node could win an automatic election: it has no lasting ineligibility and no record of a
    /// later version, and passes <see cref="CheckData"/> and <see cref="CheckAutomaticFailover"/>. The temporary
    /// obstacles of <see cref="CheckNode"/> are not considered.
    /// </summary>
    /// <param name="view">A view in which the DCS is available.</param>
    public static Reason? CheckForFutureElection(NodeView view) =>
        LastingIneligibility.Find(view) ?? NewerRecords.Check(view) ?? CheckData(view) ?? CheckAutomaticFailover(view);

    /// <summary>
    /// Checks whether this node may try to acquire the lock now, apart from the checks of its data. These checks also
    /// apply to the candidate that a switchover or failover request names, except that this candidate ignores
    /// <see cref="LeadershipState.AbstainUntil"/>.
    /// </summary>
    public static Reason? CheckNode(NodeView view) => FindNodeObstacles(view).FirstOrNull();

    /// <inheritdoc cref="CheckNode"/>
    public static IEnumerable<Reason> FindNodeObstacles(NodeView view)
    {
        foreach (var reason in LastingIneligibility.FindAll(view))
        {
            yield return reason;
        }

        if (BootWait.Check(view) is { } bootWait)
        {
            yield return bootWait;
        }

        if (FailsafePolicy.CheckRestrictions(view) is { } restriction)
        {
            yield return restriction;
        }

        if (!view.Position().IsKnown)
        {
            yield return ReasonId.PositionUnknown;
        }

        var isSwitchoverCandidate = view.IsRequestedCandidate() && view.GetFailoverRequest() is { IsSwitchover: true };
        if (isSwitchoverCandidate && SyncElection.MayLackCommits(view))
        {
            yield return ReasonId.NotSynchronous;
        }

        if (GetAbstentionEnd(view) is { } end)
        {
            yield return new Reason(ReasonId.Abstaining, new Facts { Deadline = end });
        }
    }

    /// <summary>
    /// Checks the conditions for an automatic failover: synchronous mode, a clean stop of the last leader,
    /// <c>maximum_lag_on_failover</c> and <c>check_timeline</c>.
    /// </summary>
    /// <param name="view">A view in which the DCS is available.</param>
    public static Reason? CheckAutomaticFailover(NodeView view) => FindAutomaticFailoverObstacles(view).FirstOrNull();

    /// <inheritdoc cref="CheckAutomaticFailover"/>
    public static IEnumerable<Reason> FindAutomaticFailoverObstacles(NodeView view)
    {
        if (SyncElection.MayLackCommits(view))
        {
            yield return ReasonId.NotSynchronous;
        }

        if (CheckCleanStop(view) is { } behindStoppedLeader)
        {
            yield return behindStoppedLeader;
        }

        var cluster = view.Cluster!;
        if (ExceedsLagLimit(view, view.Self, view.Position()))
        {
            var facts = new Facts
            {
                LocalLsn = view.Position(),
                OtherLsn = cluster.Status.Optime,
                MaximumLag = view.Settings.MaximumLagOnFailover,
            };
            yield return new Reason(ReasonId.LagTooLarge, facts);
        }

        if (view.Settings.CheckTimeline && (!view.Timeline().IsKnown || view.Timeline() < cluster.HistoryTimeline))
        {
            var facts = new Facts { LocalTimeline = view.Timeline(), OtherTimeline = cluster.HistoryTimeline };
            yield return new Reason(ReasonId.TimelineBehind, facts);
        }
    }

    /// <summary>Checks that this node has all WAL of the last leader, if that leader was shut down cleanly.</summary>
    /// <remarks>
    /// No fault has occurred then, and that leader is expected to return with its commits. A server on a later timeline
    /// has followed a later leader.
    /// </remarks>
    public static Reason? CheckCleanStop(NodeView view)
    {
        if (view.Cluster?.Status is not { CleanStop: { } stop } status || view.IsDcsFromBeforeUpgrade())
        {
            return null;
        }

        // A synchronous standby has every acknowledged commit, even if it lacks the shutdown checkpoint.
        if (SyncElection.IsSyncKeyBinding(view) || view.Settings.Standby is not null)
        {
            return null;
        }

        var facts = new Facts
        {
            Node = stop.Leader,
            LocalLsn = view.Position(),
            LocalTimeline = view.Timeline(),
            OtherLsn = status.Optime,
            OtherTimeline = stop.Timeline,
        };
        var lacksWal =
            view.Timeline() == stop.Timeline ? view.Position() < status.Optime : view.Timeline() < stop.Timeline;
        return lacksWal ? new Reason(ReasonId.BehindStoppedLeader, facts) : null;
    }

    /// <summary>Checks that enough synchronous standbys have reported that they are not ahead of this node.</summary>
    /// <remarks>With quorum commit, an acknowledged commit may exist on only some of them.</remarks>
    public static Reason? CheckQuorum(NodeView view)
    {
        var missing = SyncElection.CountMissingVotes(view);
        return missing > 0 ? new Reason(ReasonId.QuorumNotReached, new Facts { Text = $"{missing}" }) : null;
    }

    /// <summary>Returns whether <c>maximum_lag_on_failover</c> excludes a member that is at the given LSN.</summary>
    public static bool ExceedsLagLimit(NodeView view, NodeName name, Lsn position)
    {
        // In a standby cluster the lag is not checked, because the last leader may have been rewound after it published
        // its position.
        var isLagLimited = view.Settings.Standby is null && !SyncElection.IsExemptFromLagLimit(view, name);
        return isLagLimited
            && view.Cluster?.Status.Optime is { IsKnown: true } optime
            && optime.AheadOf(position) > view.Settings.MaximumLagOnFailover;
    }

    /// <summary>
    /// Checks that the local data has neither diverged nor been restored to an older state. Also fails if there is
    /// evidence of a timeline that is newer than the local one and than every timeline recorded in the DCS. A standby
    /// cluster always passes.
    /// </summary>
    public static Reason? CheckData(NodeView view) => FindDataObstacles(view).FirstOrNull();

    /// <inheritdoc cref="CheckData"/>
    public static IEnumerable<Reason> FindDataObstacles(NodeView view)
    {
        if (view.Settings.Standby is not null)
        {
            yield break;
        }

        if (HasLostStandbyConfig(view))
        {
            yield return ReasonId.StandbyConfigLost;
        }

        if (CheckPosition(view) is { } behindOwnRecord)
        {
            yield return behindOwnRecord;
        }

        if (LostWal.CheckOwnTimeline(view) is { } behindPeer)
        {
            yield return behindPeer;
        }

        if (view.State.Data.Record.IsUnverified)
        {
            yield return ReasonId.DataUnverified;
        }

        if (view.HasDiverged())
        {
            yield return ReasonId.DataDiverged;
        }

        // This check comes last, because IsPositionMisleading takes it for the only obstacle if it is the first.
        // Reject the server only if the newest timeline is one that the DCS has not recorded. If the DCS has recorded
        // that timeline, the checks of /history, /sync and maximum_lag_on_failover apply instead.
        var newest = RememberedTimelines.GetNewest(view);
        var isUnrecorded = view.Timeline().IsKnown && view.Cluster is { } cluster && newest > cluster.HighestTimeline;
        if (isUnrecorded && CheckTimeline(view.Timeline(), newest) is { } outdated)
        {
            yield return outdated;
        }
    }

    /// <summary>Returns whether this node must omit its position from REST responses.</summary>
    /// <remarks>
    /// If the position is omitted, the other members neither wait for this node nor count it toward a quorum.
    /// </remarks>
    public static bool MustWithholdPosition(NodeView view) =>
        AbandonedBranch.ExcludesThisNode(view) || IsPositionMisleading(view);

    /// <summary>Checks that the local WAL reaches the highest position that this node has ever recorded.</summary>
    public static Reason? CheckPosition(NodeView view)
    {
        if (view.State.Data.WalEndIfBehind is not { } end)
        {
            return null;
        }

        var reached = view.State.Data.Record.HighestPosition;

        var facts = new Facts
        {
            LocalLsn = end.Lsn,
            LocalTimeline = end.Timeline,
            OtherLsn = reached.Lsn,
            OtherTimeline = reached.Timeline,
        };
        return new Reason(view.State.Data.Damage is null ? ReasonId.DataBehind : ReasonId.WalDamaged, facts);
    }

    public static Reason? CheckTimeline(Timeline local, Timeline newest) =>
        newest > local
            ? new Reason(ReasonId.NewerTimelineKnown, new Facts { LocalTimeline = local, OtherTimeline = newest })
            : null;

    /// <summary>Returns until when this node abstains from elections; null if it does not abstain.</summary>
    private static Instant? GetAbstentionEnd(NodeView view)
    {
        // After a release of the lock, give the other members a chance to take over.
        var leadership = view.State.Leadership;
        if (view.At < leadership.AbstainUntil && !view.IsRequestedCandidate())
        {
            return leadership.AbstainUntil;
        }

        // Back off after a failed attempt to acquire the lock.
        return view.IsRenewalDue() ? null : leadership.RenewAt;
    }

    /// <summary>Returns whether the other members must not rely on this node's position, because of its data.</summary>
    /// <remarks>
    /// A node whose only obstacle is a missed promotion reports its position if no member on the new timeline would
    /// yield to it, because such a member may need its vote.
    /// </remarks>
    private static bool IsPositionMisleading(NodeView view)
    {
        if (IsManualFailoverCandidate(view))
        {
            return false;
        }

        return CheckData(view)?.Id switch
        {
            null => false,
            ReasonId.DataUnverified or ReasonId.WalDamaged => true,
            ReasonId.NewerTimelineKnown when IsBehindMembersOnNewerTimeline(view) => false,
            _ => !view.HasOtherLeader(),
        };
    }

    private static bool IsBehindMembersOnNewerTimeline(NodeView view)
    {
        var newer = (view.Cluster?.Members ?? []).Where(member => member.Timeline > view.Timeline()).ToList();
        return newer.Count > 0 && newer.All(member => member.Position > view.Position());
    }

    /// <summary>A member that was down during the demotion of its cluster learns of it from the others.</summary>
    private static bool HasLostStandbyConfig(NodeView view) =>
        view.State.Data.Record.HasLostStandbyConfig
        || (view.Cluster?.Members ?? []).Any(member => member.HasLostStandbyConfig && member.Name != view.Self);
}
