using System.Collections.Immutable;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Contracts;

/// <summary>The clusters that have keys in one DCS namespace.</summary>
/// <param name="Clusters">The clusters, sorted by name. The DCS may hide those that the user may not read.</param>
/// <param name="Error">Why the namespace could not be read; null if it was read.</param>
public sealed record NamespaceListing(ImmutableArray<NamespaceCluster> Clusters, string? Error = null);

/// <summary>One cluster of a namespace.</summary>
/// <param name="State">Its keys, which can contain secrets.</param>
public sealed record NamespaceCluster(string Name, ClusterState State);
