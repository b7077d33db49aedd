using HaAgent.Features;
using HaAgent.Rest.Endpoints;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Doctor;

/// <summary>The measurements for <c>haagentctl doctor</c>; see docs/operate/doctor.md.</summary>
internal sealed class DoctorFeature : IAgentFeature
{
    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        ServerCheckRegistration.Add(services, agent.Postgres);
        services.AddSingleton<NodeDoctor>();
        services.AddSingleton<IRestEndpoints>(provider => new DoctorEndpoints(
            provider.GetRequiredService<NodeDoctor>(),
            agent.Status,
            agent.Clock
        ));
        services.AddSingleton<IHostedService>(provider => new FeatureService(
            agent,
            provider.GetRequiredService<NodeDoctor>().ApplyOptions
        )
        {
            UsesCredentials = true,
        });
    }
}
