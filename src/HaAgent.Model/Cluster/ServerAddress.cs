using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>The PostgreSQL server of a member.</summary>
/// <param name="ConnUrl">As in the member key, <c>postgres://host:port/database</c>; null if it is unknown.</param>
public sealed record ServerAddress(NodeName Name, string? ConnUrl);
