using HaAgent.Features;
using HaAgent.Rest.Endpoints;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Operations;

/// <summary>Rollouts and other operations of the whole cluster; see docs/operate/runbooks.md.</summary>
internal sealed class OperationFeature : IAgentFeature
{
    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        services.AddSingleton<OperationService>();
        services.AddHostedService(provider => provider.GetRequiredService<OperationService>());
        services.AddSingleton<IRestEndpoints, OperationEndpoints>();
    }
}
