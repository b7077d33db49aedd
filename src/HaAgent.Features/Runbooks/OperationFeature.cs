using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Features.Runbooks;

/// <summary>Rollouts and other operations of the whole cluster; see docs/operate/runbooks.md.</summary>
internal sealed class OperationFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => [BackupSchema.Section, UpgradeSchema.Section];

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        services.AddSingleton<OperationService>();
        services.AddHostedService(provider => provider.GetRequiredService<OperationService>());
        services.AddSingleton<IRestEndpoints, OperationEndpoints>();

        var backups = new BackupCheck(agent);
        services.AddSingleton(new NodeCheck("the backups", Question.Restore, CheckSchedule.Rare, backups.RunAsync));
        services.AddSingleton<FeatureMetrics>(backups.WriteMetrics);
    }
}
