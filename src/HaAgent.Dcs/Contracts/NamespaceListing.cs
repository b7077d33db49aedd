using System.Collections.Immutable;

namespace HaAgent.Dcs.Contracts;

/// <summary>The clusters that have keys in one DCS namespace.</summary>
/// <param name="Clusters">The clusters, sorted by name. The DCS may hide those that the user may not read.</param>
/// <param name="Error">Why the namespace could not be read; null if it was read.</param>
public sealed record NamespaceListing(ImmutableArray<NamespaceCluster> Clusters, string? Error = null);

/// <summary>What the names of its keys show about a cluster.</summary>
/// <param name="Members">The names of the members that have a member key, sorted.</param>
/// <param name="HasLeader">Whether the leader key exists.</param>
public sealed record NamespaceCluster(string Name, ImmutableArray<string> Members, bool HasLeader);
