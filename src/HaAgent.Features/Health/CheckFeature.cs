using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Checks;
using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Health.Server;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Guarding;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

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
            .. HostChecks.CheckFencing(root, !FencingSchema.IsGuardEnabled.ReadOrDefault(root), deviceError),
            .. CertificateChecks.CheckConfigured(root, TimeProvider.System.GetUtcNow()),
        ];
        check.Findings.AddRange(findings.Where(finding => finding.Severity != Severity.Ok));
        return Task.CompletedTask;
    }

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        services.AddSingleton(provider => new CheckRunner(
            [
                .. provider.GetServices<NodeCheck>(),
                .. new ClientAddressChecks(agent).All,
                .. new ServerChecks(agent.Postgres).All,
                .. CreateHostChecks(
                    agent,
                    provider.GetRequiredService<HttpPeerClient>(),
                    provider.GetRequiredService<LeaseGuard>()
                ),
            ],
            agent
        ));
        services.AddHostedService<FindingPublisher>();
        services.AddSingleton<IHostedService>(provider => new FeatureService(
            agent,
            provider.GetRequiredService<CheckRunner>().ApplyOptions
        )
        {
            UsesCredentials = true,
        });
    }

    private static IEnumerable<Finding> CheckConfiguredApi(LocalConfiguration local)
    {
        try
        {
            return HostChecks.CheckApi(RestApiOptions.Read(local.Root), new(local.Scope, local.Name));
        }
        catch (ConfigurationException)
        {
            return []; // The validation of the section reports the error.
        }
    }

    private static NodeCheck[] CreateHostChecks(FeatureContext agent, HttpPeerClient peers, LeaseGuard guard)
    {
        var (postgres, clock) = (new PostgresDoctor(agent.Postgres.Context), agent.Clock);
        return
        [
            new("the agent's state", Question.Security, CheckSchedule.Continuous, context =>
                Task.FromResult(CheckAgent(context, agent, guard))
            )
            {
                MayBlock = false,
            },
            new("the disks", Question.Writes, CheckSchedule.Periodic, context =>
                Task.FromResult(postgres.Disks.Run().Select(finding => finding.ForRole(context.IsLeader)))
            ),
            new(
                "the link to the upstream",
                Question.Failover,
                CheckSchedule.OnChange,
                new UpstreamLinkCheck(clock).RunAsync
            ),
            new("the DCS", Question.Failover, CheckSchedule.RareUnlessRead, context =>
                DcsChecks.RunAsync(context, clock)
            ),
            new(
                "the certificates",
                Question.Security,
                CheckSchedule.Rare,
                new CertificateChecks(postgres, clock).RunAsync
            )
            {
                FindsStartFaults = true,
            },
            new("the connections to the other members", Question.Failover, CheckSchedule.Rare, context =>
                new ConnectionChecks(context, peers, postgres.Logins).RunAsync()
            ),
            AbsentMemberCheck.Create(peers),
        ];
    }

    private static IEnumerable<Finding> CheckAgent(CheckContext context, FeatureContext agent, LeaseGuard guard) =>
        [
            .. HostChecks.CheckApi(context.Options.Rest, context.Commands),
            .. HostChecks.CheckFencing(context.Options.Local.Root, guard.Latest.IsOff, guard.Watchdog.DeviceError),
            .. HostChecks.CheckRewind(context),
            .. HostChecks.CheckJournal(agent.Events.Journal.Fault),
            .. HostChecks.CheckRecentEvents(agent.Events.Journal, context, agent.Clock.GetUtcNow()),
            .. HostChecks.CheckDns(),
            .. HostChecks.CheckReload(agent.Settings.ReloadError, context.Commands),
            .. DcsChecks.CheckRetryTimeout(context.Status.Settings, context.Status.LeaseTerms, context.Commands),
        ];
}
