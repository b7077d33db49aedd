using HaAgent.Hosting.Extensibility;

namespace HaAgent.Hosting.LostQuorum;

/// <summary>Notifies the hosts that return after a recovery from a lost quorum.</summary>
internal sealed class RecoveryFeature : IAgentFeature
{
    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton<AbandonedDcsMarker>().AddReloadable<AbandonedDcsMarker>();
        services.AddHostedService(provider => provider.GetRequiredService<AbandonedDcsMarker>());
    }
}
