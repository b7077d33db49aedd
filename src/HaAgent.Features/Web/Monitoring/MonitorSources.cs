using HaAgent.Dcs.Contracts;
using HaAgent.Model.Cluster;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Web.Monitoring;

/// <summary>What the web page reads from the rest of the agent. No read blocks or causes a DCS request.</summary>
/// <param name="Dcs">The agent's connection, of which the page uses only the cache.</param>
internal sealed record MonitorSources(
    NodeIdentity Identity,
    IDcs Dcs,
    StatusCache Status,
    ISettingsSource Settings,
    TimeProvider Clock
)
{
    /// <summary>The kind of the DCS, such as <c>etcd</c>.</summary>
    public string DcsName => (Dcs as IAgentDcs)?.Name ?? "the DCS";

    /// <summary>This member, with the URL at which its REST API is listening now.</summary>
    public Member Self => new() { Name = Identity.Name, ApiUrl = Settings.Current.ApiUrl ?? Identity.ApiUrl };

    /// <summary>Returns the cached state of the cluster, or null while the DCS is unavailable.</summary>
    /// <remarks>
    /// The cache shows a change before the HA loop has published it, but the loop is the first to notice an outage.
    /// </remarks>
    public ClusterState? GetCluster() =>
        Status.Latest is { Cluster: null } ? null : (Dcs.Latest as DcsReading.Available)?.Cluster;
}
