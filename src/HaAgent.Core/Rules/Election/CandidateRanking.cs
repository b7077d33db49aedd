using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Compares this node with the other candidates: first by WAL, and then by preference.</summary>
internal static class CandidateRanking
{
    /// <summary>Returns a candidate that has more of the cluster's WAL than this node; null if there is none.</summary>
    /// <remarks>
    /// A position on an abandoned branch ranks below any position in the cluster's history, whatever its LSN.
    /// </remarks>
    public static (NodeName Name, Lsn Position)? FindCandidateAhead(NodeView view)
    {
        foreach (var (reading, peer) in GetRivals(view))
        {
            if (!Candidates.IsRelevant(view, reading) || SyncElection.IsPeerAheadOnOlderTimeline(view, reading))
            {
                continue;
            }

            var isOnBetterBranch =
                IsOnAbandonedBranch(view)
                && peer.Timeline.IsKnown
                && !AbandonedBranch.Contains(view, reading.Name, peer.Timeline, peer.Position);
            if (peer.Position > view.Position() || isOnBetterBranch)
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

    /// <summary>Returns the standbys that have reported a position, and could be elected.</summary>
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
            var isOnWorseBranch =
                AbandonedBranch.Contains(view, member.Name, peer.Timeline, peer.Position) && !IsOnAbandonedBranch(view);
            if (mayLead && peer.Position.IsKnown && !isOnOldTimeline && !isOnWorseBranch)
            {
                yield return (reading, peer);
            }
        }
    }

    private static bool IsOnAbandonedBranch(NodeView view) =>
        AbandonedBranch.Contains(view, view.Self, view.Timeline(), view.Position());
}
