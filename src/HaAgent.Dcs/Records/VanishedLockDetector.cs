using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Records;

/// <summary>Determines why the leader key disappeared, by comparing two successive states of a cluster.</summary>
/// <remarks>
/// Neither an etcd event nor the response to a Consul query names the cause of a deletion. But a member attaches its
/// member key and the leader key to one lease. The end of that lease deletes both keys atomically, whereas a release
/// deletes only the leader key.
/// </remarks>
internal static class VanishedLockDetector
{
    /// <returns>Null if there is a leader, or if no earlier state had one.</returns>
    public static VanishedLock? Detect(ClusterState? previous, ClusterState current)
    {
        if (current.Leader is not null || previous is null)
        {
            return null;
        }

        if (previous.Leader is { } key)
        {
            return new VanishedLock(key, FindCause(key, previous, current), IsLeaseAlive(key, current));
        }

        return previous.VanishedLock is { } known
            ? known with
            {
                IsLeaseAlive = IsLeaseAlive(known.Key, current),
            }
            : null;
    }

    private static LockEndCause FindCause(LeaderKey key, ClusterState previous, ClusterState current) =>
        (previous.FindMember(key.Name), current.FindMember(key.Name)) switch
        {
            (null, _) or (_, { IsUnreadable: true }) => LockEndCause.Unknown,
            (_, null) => LockEndCause.Expired,
            _ => LockEndCause.Released,
        };

    private static bool IsLeaseAlive(LeaderKey key, ClusterState current) =>
        !key.LeaseId.IsNone && current.FindMember(key.Name)?.LeaseId == key.LeaseId;
}
