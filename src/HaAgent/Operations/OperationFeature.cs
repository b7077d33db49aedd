using HaAgent.Checks;
using HaAgent.Features;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Operations;
using HaAgent.Postgres.Settings;
using HaAgent.Rest.Endpoints;
using HaAgent.Rest.Metrics;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Operations;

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
