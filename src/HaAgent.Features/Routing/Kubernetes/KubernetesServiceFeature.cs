using HaAgent.Configuration.Local;
using HaAgent.Hosting.Extensibility;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Features.Routing.Kubernetes;

/// <summary>Disconnects the clients that the primary's Service has sent to a former primary.</summary>
/// <remarks>
/// The server can be back as a replica before kube-proxy has updated the Service, and kube-proxy closes no connection.
/// An application's pool would keep those read-only sessions.
/// </remarks>
internal sealed class KubernetesServiceFeature : IAgentFeature
{
    private static readonly TimeSpan ServiceUpdateTime = TimeSpan.FromSeconds(5);

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        if (DcsSections.Find(agent.Options.Local.Root) is not (DcsSections.Kubernetes, _))
        {
            return;
        }

        var wasPrimary = false;
        agent.Status.Published += status =>
        {
            if (status.IsLeader(status.PublishedAt))
            {
                wasPrimary |= status.Postgres.InRecovery == false;
            }
            else if (wasPrimary && status.Cluster?.Leader is { } leader && leader.Name != status.Name)
            {
                wasPrimary = false;
                _ = Task.Run(() => DisconnectClientsAsync(agent));
            }
        };
    }

    private static async Task DisconnectClientsAsync(FeatureContext agent)
    {
        await Task.Delay(ServiceUpdateTime, agent.Clock);
        if (agent.Postgres.Latest.InRecovery == true)
        {
            await agent.Postgres.DisconnectStandbyClientsAsync();
        }
    }
}
