using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Sync;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Handover;

/// <summary>Chooses the standby to which the leader hands over after a crash of its primary.</summary>
internal static class CrashSuccessor
{
    /// <summary>If every standby lacks more WAL than this, recovery in place is tried first.</summary>
    private static readonly ByteCount MaxTransferSize = ByteCount.FromMebibytes(64);

    /// <summary>Returns the standby that should win the election, or null if the lock must not be released.</summary>
    /// <param name="mayLackWal">Whether to include standbys to which the missing WAL can still be sent.</param>
    public static PolledStandby? Find(
        NodeView view,
        CrashedWal wal,
        ImmutableArray<PolledStandby> standbys,
        bool mayLackWal
    )
    {
        var best = standbys
            .Where(standby => IsSuitable(wal, standby))
            .Where(standby => MissingWal.HasAllWal(standby, wal) || (mayLackWal && CanReceiveQuickly(standby, wal)))
            .MaxBy(standby => GetElectionRank(view, standby, wal));
        if (best is null || !HasVotes(view, best, standbys) || !CanCommitWithoutThisNode(view, best.Name))
        {
            return null;
        }

        var wouldLoseElection = standbys.Any(other =>
            !IsSuitable(wal, other) && MissingWal.HasAllWal(other, wal) && Outranks(view, wal, other, best)
        );
        return wouldLoseElection ? null : best;
    }

    /// <summary>Returns whether one standby wins an election against another, once both have all WAL.</summary>
    public static bool Outranks(NodeView view, CrashedWal wal, PolledStandby standby, PolledStandby other) =>
        GetElectionRank(view, standby, wal).CompareTo(GetElectionRank(view, other, wal)) > 0;

    /// <summary>Explains why a standby is not the successor, as a phrase that follows the standby's name.</summary>
    public static string DescribeObstacle(CrashedWal wal, PolledStandby standby)
    {
        var missing = wal.Final.Lsn.AheadOf(standby.Status.Position);
        if (missing > MaxTransferSize)
        {
            return $"lacks {missing} of WAL, which is too much for a quick transfer";
        }

        if (!IsSuitable(wal, standby))
        {
            return "has too much WAL to replay";
        }

        if (MissingWal.HasAllWal(standby, wal))
        {
            return "has all WAL, but would not win the election or would have no synchronous standby";
        }

        return MissingWal.CanReceive(standby, wal.Final)
            ? $"still lacks {missing} of WAL"
            : $"lacks {missing} of WAL, and runs Patroni or has paused replay";
    }

    /// <summary>Returns whether the standby can receive its missing WAL, and lacks only a little.</summary>
    public static bool CanReceiveQuickly(PolledStandby standby, CrashedWal wal) =>
        MissingWal.CanReceive(standby, wal.Final) && wal.Final.Lsn.AheadOf(standby.Status.Position) <= MaxTransferSize;

    /// <summary>Returns whether the standby's replay would take at most half as long as the local recovery.</summary>
    public static bool IsSuitable(CrashedWal wal, PolledStandby standby) =>
        wal.Final.Lsn.AheadOf(standby.Status.Replayed).Value <= wal.RecoveryWork.Value / 2;

    /// <summary>
    /// Returns whether the successor could acknowledge commits before the local server has recovered. In strict mode,
    /// the successor needs a third member as its synchronous standby.
    /// </summary>
    public static bool CanCommitWithoutThisNode(NodeView view, NodeName successor)
    {
        var commitsNeedStandby = view.Settings.Sync.IsOn && view.Settings.Sync.IsStrict;
        if (!commitsNeedStandby)
        {
            return true;
        }

        return (view.Cluster?.Members ?? []).Any(member =>
            member.Name != view.Self && member.Name != successor && SyncCandidates.MayBeSynchronous(member)
        );
    }

    private static IComparable GetElectionRank(NodeView view, PolledStandby standby, CrashedWal wal)
    {
        var status = standby.Status with { Position = Lsn.Max(standby.Status.Position, wal.Final.Lsn) };
        return (status.Position, Preference.Of(view, standby.Name, status).Key);
    }

    /// <summary>
    /// Returns whether the successor can be elected in quorum mode. The final LSN replaces the votes of other standbys,
    /// but only for a HaAgent member, and only if this node wrote <c>/sync</c>.
    /// </summary>
    private static bool HasVotes(NodeView view, PolledStandby successor, ImmutableArray<PolledStandby> standbys) =>
        (successor.WalKey is not null && view.Cluster?.Sync.Leader == view.Self)
        || SyncElection.HasQuorumAmong(view, standbys.Select(standby => standby.Name));
}
