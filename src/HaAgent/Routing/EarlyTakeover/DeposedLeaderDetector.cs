using HaAgent.Model.Cluster;

namespace HaAgent.Routing.EarlyTakeover;

/// <summary>Recognizes an early takeover in consecutive snapshots of the DCS. Not thread-safe.</summary>
/// <remarks>In any other leader change, the leader first withdraws its consent, or the lock is first free.</remarks>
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

        (var former, _leader) = (_leader, cluster.LeaderMember);
        if (former is null || cluster.IsUnlocked || cluster.LeaderName == former.Name)
        {
            return null;
        }

        return
            (cluster.FindMember(former.Name) ?? former)
                is { IsRunning: true, HasPrimaryRole: true, EarlyTakeover: Member.EarlyTakeoverReady }
            ? former
            : null;
    }
}
