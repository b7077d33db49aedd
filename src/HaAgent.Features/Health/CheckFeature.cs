using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Checks;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Guarding;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Postgres;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health;

/// <summary>Registers the scheduler of the checks, and each check that belongs to no other feature.</summary>
internal sealed class CheckFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => ClientAddressSchema.Sections;

    public Task CheckAsync(FeatureCheck check, CancellationToken cancellationToken)
    {
        var root = check.Local.Root;
        var deviceError = WatchdogDevice.FindAccessError(WatchdogOptions.Read(root).Device);
        IEnumerable<Finding> findings =
        [
            .. CheckConfiguredApi(check.Local),
            .. HostChecks.CheckPasswords(root),
            .. HostChecks.CheckFencing(root, !FencingSchema.IsGuardEnabled.ReadOrDefault(root), deviceError),
            .. CertificateChecks.CheckConfigured(root, TimeProvider.System.GetUtcNow()),
        ];
        check.Findings.AddRange(findings);
        return Task.CompletedTask;
    }

    public void AddServices(IServiceCollection services)
    {
        services.AddSingleton<ClientAddressChecks>().AddSingleton<ServerChecks>().AddSingleton<AgentChecks>();
        services.AddSingleton(provider => new CheckRunner(
            [
                .. provider.GetServices<NodeCheck>(),
                .. provider.GetRequiredService<ClientAddressChecks>().All,
                .. provider.GetRequiredService<ServerChecks>().All,
                .. provider.GetRequiredService<AgentChecks>().Create(),
            ],
            provider.GetRequiredService<AgentOptions>(),
            provider.GetRequiredService<StatusCache>(),
            () => provider.GetRequiredService<LocalPostgresServer>().WriteProbePassedAt,
            provider.GetRequiredService<TimeProvider>()
        ));
        services.AddSingleton<FindingSource>(provider =>
            provider.GetRequiredService<CheckRunner>().GetPublicFindingsAsync
        );
        services.AddSingleton<AnswerMetrics>();
        services.AddSingleton<FeatureMetrics>(provider => provider.GetRequiredService<AnswerMetrics>().Write);
        services.AddHostedService<FindingPublisher>();
        services.AddReloadable<CheckRunner>();
    }

    private static IEnumerable<Finding> CheckConfiguredApi(LocalConfiguration local)
    {
        try
        {
            return HostChecks.CheckApi(RestApiOptions.Read(local.Root));
        }
        catch (ConfigurationException)
        {
            return []; // The validation of the section reports the error.
        }
    }
}
