using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Finds the member whose WAL a manual failover to another member would discard.</summary>
/// <remarks>
/// The agent that receives the request makes this check, and the candidate repeats it before it acquires the lock. Only
/// a recent response counts, so a member that is down never prevents a failover.
/// </remarks>
internal static class FailoverLoss
{
    /// <summary>Returns whether the candidate will have every commit, so that no other member must be polled.</summary>
    public static bool IsRuledOut(NodeView view, NodeName candidate)
    {
        // A standby cluster acknowledges no commits, and receives its WAL again from its source.
        if (view.Settings.Standby is not null || view.Cluster is not { } cluster)
        {
            return true;
        }

        // The final position of a member that is still replaying is known only to its own agent.
        if (GetStatus(view, candidate) is not { IsReplayingLocalWal: false } status)
        {
            return true;
        }

        // A running leader hands over only when the candidate has all WAL.
        var followsLeader = status.IsStreaming && GetStatus(view, cluster.LeaderName) is { InRecovery: false };
        var isDataIntact = candidate != view.Self || Eligibility.CheckData(view) is null;
        var isSynchronous = SyncElection.IsRequiredStandby(view, candidate) && !SyncElection.MayCommitLocally(view);
        return followsLeader
            || (isSynchronous && isDataIntact)
            || cluster.IsFinalLsnReachedAt(new(status.Timeline, status.Position));
    }

    /// <summary>Returns why the failover must be refused; null if no member that could lead has more WAL.</summary>
    public static Reason? Find(NodeView view, NodeName candidate)
    {
        if (IsRuledOut(view, candidate) || GetStatus(view, candidate) is not { } own)
        {
            return null;
        }

        // WAL on an abandoned branch does not count, whatever its LSN.
        var ownEnd = AbandonedBranch.GetEndInHistory(view, candidate, own.Timeline, own.Position);
        var better =
            from name in Candidates.GetOthers(view).Select(peer => peer.Name).Append(view.Self)
            let status = GetStatus(view, name)
            where name != candidate && status is not null && CouldLead(view, name, status)
            let end = AbandonedBranch.GetEndInHistory(view, name, status.Timeline, status.Position)
            where end > ownEnd
            orderby status.InRecovery descending, end descending
            select new Facts
            {
                Node = name,
                Text = candidate.Value,
                LocalLsn = own.Position,
                OtherLsn = status.Position,
            };
        return better.Select(facts => new Reason(ReasonId.FailoverWouldLoseWal, facts)).FirstOrNull();
    }

    private static bool CouldLead(NodeView view, NodeName name, PeerResponse.Answered status)
    {
        if (name == view.LeaderName())
        {
            return !status.InRecovery && !status.HasWriteFault;
        }

        var isExcluded = status.Tags.NoFailover || status.WatchdogFailed || status.HasWriteFault;
        var isWithheld = name == view.Self && Eligibility.MustWithholdPosition(view);
        var reachesDcs = view.Cluster?.FindMember(name) is not null || !view.IsLeaderlessForTtl();
        return status.InRecovery && reachesDcs && !(isExcluded || isWithheld || Candidates.IsDiverged(status));
    }

    /// <summary>Returns the recent status of a member or of this node; null if it includes no position.</summary>
    private static PeerResponse.Answered? GetStatus(NodeView view, NodeName name)
    {
        if (name != view.Self)
        {
            return
                Candidates.IsFresh(view, name, since: default)
                && Candidates.GetReading(view, name)?.Response is PeerResponse.Answered { Position.IsKnown: true } peer
                ? peer
                : null;
        }

        if (view.Sql() is not { Position.IsKnown: true } sql)
        {
            return null;
        }

        // A promotion includes the WAL that is still to be replayed, up to the first damaged record.
        var end = view.State.Data.Damage?.Lsn ?? LostWal.GetEndOfLocalWal(view);
        var cannotLead = LastingIneligibility.Find(view) is not null;
        return new(sql.InRecovery, end, sql.Timeline, view.Settings.Tags, WatchdogFailed: cannotLead, State: null)
        {
            IsStreaming = sql.IsStreaming,
            HasWriteFault = view.State.WriteHealth.HasFault,
        };
    }
}
