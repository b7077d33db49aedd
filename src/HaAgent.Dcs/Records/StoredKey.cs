using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Records;

/// <summary>One key as stored in the DCS.</summary>
/// <param name="Name">The name relative to the cluster's prefix, such as <c>members/n0</c>.</param>
/// <param name="CreateRevision">Changes only when the key is deleted and created again.</param>
/// <param name="Lease">The lease or session to which the key is attached, if any.</param>
internal sealed record StoredKey(string Name, string Value, long ModRevision, long CreateRevision, LeaseId Lease)
{
    /// <inheritdoc cref="Member.KubernetesNode"/>
    public string? KubernetesNode { get; init; }
}
