using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Compares this node with the other candidates: first by WAL, and then by preference.</summary>
internal static class CandidateRanking
{
    /// <summary>Returns a candidate that has more of the cluster's WAL than this node; null if there is none.</summary>
    public static (NodeName Name, Lsn Position)? FindCandidateAhead(NodeView view)
    {
        foreach (var (reading, peer) in GetRivals(view))
        {
            if (!Candidates.IsRelevant(view, reading) || SyncElection.IsPeerAheadOnOlderTimeline(view, reading))
            {
                continue;
            }

            if (CompareWal(view, reading.Name, peer) > 0)
            {
                return (reading.Name, peer.Position);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns why a candidate with the same WAL is preferable to this node, with its name in <see cref="Facts.Node"/>.
    /// Null if none is.
    /// </summary>
    public static Reason? FindPreferredCandidate(NodeView view)
    {
        if (view.Sql() is not { } sql)
        {
            return null;
        }

        var own = Preference.OfSelf(view, sql);
        var better =
            from rival in GetRivals(view)
            where rival.Peer.Position == sql.Position
            let name = rival.Reading.Name
            let preference = Preference.Of(view, name, rival.Peer)
            where preference.Key.CompareTo(own.Key) > 0
            // The previous leader has just failed or stepped down, so it is preferable only to a faulty node.
            where name != view.State.Dcs.Loss?.Leader || preference.CanWrite != own.CanWrite
            orderby preference.Key descending
            select new Reason(preference.GetAdvantageOver(own), new Facts { Node = name });
        return better.FirstOrNull();
    }

    /// <summary>Returns the standbys that could be elected, and have reported at least as much WAL.</summary>
    private static IEnumerable<(PeerReading Reading, PeerResponse.Answered Peer)> GetRivals(NodeView view)
    {
        foreach (var member in Candidates.GetElectable(view))
        {
            var reading = Candidates.GetReading(view, member.Name);
            if (reading?.Response is not PeerResponse.Answered peer)
            {
                continue;
            }

            var mayLead = peer.InRecovery && !peer.Tags.NoFailover && !peer.WatchdogFailed;
            var isOnOldTimeline = peer.Timeline.IsKnown && peer.Timeline < Candidates.GetRequiredTimeline(view);
            if (mayLead && peer.Position.IsKnown && !isOnOldTimeline && CompareWal(view, member.Name, peer) >= 0)
            {
                yield return (reading, peer);
            }
        }
    }

    /// <summary>Returns a positive number if the peer has more of the cluster's WAL, and zero for the same.</summary>
    private static int CompareWal(NodeView view, NodeName name, PeerResponse.Answered peer)
    {
        if (!peer.Timeline.IsKnown)
        {
            return peer.Position.CompareTo(view.Position());
        }

        var own = GetWalRank(view, view.Self, view.Timeline(), view.Position());
        return GetWalRank(view, name, peer.Timeline, peer.Position).CompareTo(own);
    }

    /// <summary>A position on an abandoned branch ranks just below its switch point, whatever its LSN.</summary>
    private static (Lsn EndInHistory, bool IsInHistory, Lsn Position) GetWalRank(
        NodeView view,
        NodeName name,
        Timeline timeline,
        Lsn position
    )
    {
        var end = AbandonedBranch.GetEndInHistory(view, name, timeline, position);
        return (end, end == position, position);
    }
}
