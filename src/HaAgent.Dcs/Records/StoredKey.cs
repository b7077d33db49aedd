namespace HaAgent.Dcs.Records;

/// <summary>One key as stored in the DCS.</summary>
/// <param name="Name">The name relative to the cluster's prefix, such as <c>members/n0</c>.</param>
/// <param name="CreateRevision">Changes only when the key is deleted and created again.</param>
/// <param name="Lease">The ID of the lease to which the key is attached; 0 for none.</param>
internal sealed record StoredKey(string Name, string Value, long ModRevision, long CreateRevision, long Lease);
