using HaAgent.Features.Web.Access;
using HaAgent.Features.Web.Monitoring;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest;
using HaAgent.Model.Settings;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Features.Web;

/// <summary>The web page; see docs/operate/web.md.</summary>
internal sealed class WebFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => [WebSchema.Section];

    public void AddServices(IServiceCollection services, FeatureContext agent) =>
        services.AddSingleton<IHostedService>(provider => Create(agent, provider.GetRequiredService<RestService>()));

    private static FeatureService Create(FeatureContext agent, RestService rest)
    {
        var sources = new MonitorSources(agent.Identity, agent.Dcs, agent.Status, agent.Settings, agent.Clock);
        var web = new WebService(sources, rest.Started, agent.Log);
        return new FeatureService(agent, Apply, web.DisposeAsync) { UsesCredentials = true };

        void Apply(AgentOptions options) => web.Apply(options.Features.Find<WebOptions>()!, options.Ctl);
    }
}
