namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>Identifies one uninterrupted period in which this process holds the leader lock.</summary>
/// <param name="Lease">The ID of the lease to which the leader key is attached.</param>
/// <param name="CreateRevision">
/// The create revision of the leader key. If etcd later reports a different create revision, the key was deleted and
/// created again, so another node may have been leader in between.
/// </param>
internal sealed record LeaderTenure(long Lease, long CreateRevision);
