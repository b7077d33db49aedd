using HaAgent.Configuration.Local;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Platform.Threading;
using HaAgent.Postgres;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Routing.Kubernetes;

/// <summary>Disconnects the clients that the primary's Service has sent to a former primary.</summary>
/// <remarks>
/// The server can be back as a replica before kube-proxy has updated the Service, and kube-proxy closes no connection.
/// An application's pool would keep those read-only sessions.
/// </remarks>
internal sealed class KubernetesServiceFeature : IAgentFeature
{
    private static readonly TimeSpan ServiceUpdateTime = TimeSpan.FromSeconds(5);

    public void AddServices(IServiceCollection services) => services.AddHostedService<DemotionWatcher>();

    private sealed class DemotionWatcher(
        AgentOptions startupOptions,
        StatusCache statuses,
        LocalPostgresServer postgres,
        TimeProvider clock
    ) : IHostedService
    {
        private bool _wasPrimary;

        public Task StartAsync(CancellationToken cancellationToken)
        {
            if (DcsSections.Find(startupOptions.Local.Root) is (DcsSections.Kubernetes, _))
            {
                statuses.Published += OnPublished;
            }

            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        private void OnPublished(NodeStatus status)
        {
            if (status.IsLeader(status.PublishedAt))
            {
                _wasPrimary |= status.Postgres.InRecovery == false;
            }
            else if (_wasPrimary && status.Cluster?.Leader is { } leader && leader.Name != status.Name)
            {
                _wasPrimary = false;
                _ = Task.Run(DisconnectClientsAsync).Observe("disconnecting the clients of a former primary");
            }
        }

        private async Task DisconnectClientsAsync()
        {
            await Task.Delay(ServiceUpdateTime, clock);
            if (postgres.Latest.InRecovery == true)
            {
                await postgres.DisconnectStandbyClientsAsync();
            }
        }
    }
}
