using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.Rules.Election;

/// <summary>Keeps a switchover from losing the commits on a faulty disk.</summary>
/// <remarks>
/// A switchover is safe because the leader can start its server again if no candidate has all WAL. With a faulty disk
/// it cannot, so the candidate must have that WAL before the server is stopped.
/// </remarks>
internal static class FaultyDisk
{
    /// <summary>Returns whether the local server has a fault that a restart does not end.</summary>
    public static bool IsLocal(NodeView view) =>
        view.State.WriteHealth.HasFault && !view.State.WriteHealth.Fault.EndsWithRestart();

    /// <summary>Returns why this leader must not stop its primary for one of the candidates; null if it may.</summary>
    public static Reason? CheckSwitchover(NodeView view, IEnumerable<NodeName> candidates)
    {
        var isFaultyPrimary = view.HoldsLock() && view.Settings.Standby is null && IsLocal(view);
        return isFaultyPrimary && !candidates.Any(name => HasAllWal(view, name)) ? CreateRefusal(view) : null;
    }

    public static Reason CreateRefusal(NodeView view) =>
        new(ReasonId.SwitchoverWouldLoseWal, new Facts { Text = view.State.WriteHealth.Description });

    private static bool HasAllWal(NodeView view, NodeName name)
    {
        if (!view.Position().IsKnown || Candidates.GetReading(view, name)?.Response is not PeerResponse.Answered peer)
        {
            return false;
        }

        // If the WAL can still be read, the stop job waits for a streaming candidate to replay it.
        var isReceiving = peer.IsStreaming && view.State.WriteHealth.Fault == WriteFault.DiskFull;
        return isReceiving || peer.Position >= view.Position();
    }
}
