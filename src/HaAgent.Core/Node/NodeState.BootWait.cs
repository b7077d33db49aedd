using HaAgent.Core.State.Election;

namespace HaAgent.Core.Node;

/// <summary>Tracks the wait for another member after a boot.</summary>
public sealed partial record NodeState
{
    /// <summary>Null if the wait is turned off, or has ended since the host's boot.</summary>
    public BootWaitState? BootWait { get; private init; }

    private NodeState TrackBootWait(NodeView view)
    {
        if (BootWait is null || view.Cluster is not { } cluster)
        {
            return this;
        }

        // The role in a response proves nothing: a recovered member is a standby until its promotion.
        var isDcsConfirmed = Peers.Readings.Values.Any(reading =>
            reading.Response.DcsId != 0 && reading.Response.DcsId == cluster.Mark.ClusterId
        );
        var hasEnded = isDcsConfirmed || view.IsPrimary() || cluster.Mark.Voters?.Count > 1;
        return this with { BootWait = hasEnded ? null : new(BootWait.RequestAtStart ?? cluster.Failover.Version) };
    }
}
