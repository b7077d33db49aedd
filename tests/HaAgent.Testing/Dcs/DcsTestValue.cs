namespace HaAgent.Testing.Dcs;

/// <summary>The value and the metadata of a key in the DCS.</summary>
/// <param name="CreateRevision">The etcd revision or the Consul index at which the key was created.</param>
/// <param name="ModRevision">The etcd revision or the Consul index at which the key was last written.</param>
/// <param name="Lease">The id of the key's etcd lease or Consul session, or null if there is none.</param>
public sealed record DcsTestValue(string Value, long CreateRevision, long ModRevision, string? Lease);
