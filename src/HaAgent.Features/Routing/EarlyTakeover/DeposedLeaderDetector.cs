using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Features.Routing.EarlyTakeover;

/// <summary>
/// Recognizes a leader that has lost the lock while it ran as a primary, if <c>haagent.early_takeover</c> is on. Its
/// host is probably lost, and then cannot close the connections of its clients. Not thread-safe.
/// </summary>
/// <remarks>A leader that steps down first withdraws its consent to an early takeover.</remarks>
internal sealed class DeposedLeaderDetector
{
    private Member? _leader;

    /// <summary>Returns the leader that has been deposed since the last call, or null.</summary>
    /// <param name="cluster">The current snapshot; null while the DCS is unavailable.</param>
    public Member? Observe(ClusterState? cluster)
    {
        if (cluster is null)
        {
            return null;
        }

        var former = _leader;
        _leader = cluster.LeaderMember;
        if (former is null || cluster.IsUnlocked || cluster.LeaderName == former.Name)
        {
            return null;
        }

        // The member's present key shows whether it has stepped down in the meantime. The key may also be gone already.
        var latest = cluster.FindMember(former.Name) ?? former;
        var wasServing = latest.IsRunning && latest.HasPrimaryRole;
        if (!wasServing || !latest.IsReadyForTakeover)
        {
            return null;
        }

        var mode = FailoverSchema.EarlyTakeover.ReadOrDefault(cluster.Config?.Parse());
        return mode == EarlyTakeoverMode.On ? former : null;
    }
}
