using HaAgent.Hosting.Extensibility;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Hosting.LostQuorum;

/// <summary>Notifies the hosts that return after a recovery from a lost quorum.</summary>
internal sealed class RecoveryFeature : IAgentFeature
{
    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        var marker = new AbandonedDcsMarker(agent);
        services.AddSingleton<IHostedService>(new FeatureService(agent, marker.Apply) { UsesCredentials = true });
        services.AddSingleton<IHostedService>(_ => marker);
    }
}
