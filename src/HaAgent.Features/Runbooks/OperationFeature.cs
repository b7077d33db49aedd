using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Rest.Endpoints;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.SelfRestart;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Operations;
using HaAgent.Operations.Execution;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Features.Runbooks;

/// <summary>Rollouts and other operations of the whole cluster; see docs/maintain/rollouts.md.</summary>
internal sealed class OperationFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => [BackupSchema.Section, UpgradeSchema.Section];

    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton<LocalMember>().AddSingleton<OperationReporter>().AddSingleton<OperationService>();
        services.AddHostedService(provider => provider.GetRequiredService<OperationService>());
        services.AddHostedService<ArchiveGapRepair>();
        services.AddSingleton<IRestEndpoints, OperationEndpoints>();
        services.AddSingleton<RestartObstacle>(OperationRunner.FindRestartObstacle);
        services.AddSingleton<SharedListing>().AddSingleton<BackupCheck>();
        services.AddSingleton(provider => new NodeCheck(
            "the backups",
            Question.Restore,
            CheckSchedule.Rare,
            provider.GetRequiredService<BackupCheck>().RunAsync
        ));
        services.AddSingleton<ExpiryCheck>();
        services.AddSingleton(provider => new NodeCheck(
            "the expiry of backups",
            Question.Restore,
            CheckSchedule.Rare,
            provider.GetRequiredService<ExpiryCheck>().RunAsync
        ));
        services.AddSingleton<RestoreRoomCheck>();
        services.AddSingleton(provider => new NodeCheck(
            "the room for a restore",
            Question.Restore,
            CheckSchedule.Rare,
            provider.GetRequiredService<RestoreRoomCheck>().RunAsync
        ));
        services.AddSingleton<FeatureMetrics>(provider => provider.GetRequiredService<BackupCheck>().WriteMetrics);
    }
}
