using HaAgent.Features.Web.Access;
using HaAgent.Features.Web.Monitoring;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Rest;
using HaAgent.Model.Settings;

namespace HaAgent.Features.Web;

/// <summary>The web page; see docs/diagnose/web.md.</summary>
internal sealed class WebFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => [WebSchema.Section];

    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton<MonitorSources>();
        services.AddSingleton(provider => new WebService(
            provider.GetRequiredService<MonitorSources>(),
            provider.GetRequiredService<RestService>().Prepared,
            provider.GetRequiredService<ILoggerFactory>()
        ));
        services.AddReloadable<WebService>();
    }
}
