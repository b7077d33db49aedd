namespace HaAgent.Dcs.Etcd.Protocol;

/// <summary>Identifies one uninterrupted period in which this process holds the leader lock.</summary>
/// <param name="Lease">The lease to which the leader key is attached.</param>
/// <param name="CreateRevision">
/// The create revision of the leader key. A different revision means that the key was deleted in between, so another
/// node may have been leader.
/// </param>
internal sealed record LeaderTenure(long Lease, long CreateRevision);
