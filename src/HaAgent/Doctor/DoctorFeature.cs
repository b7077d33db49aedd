using HaAgent.Checks;
using HaAgent.Configuration.Local;
using HaAgent.Configuration.Options;
using HaAgent.Features;
using HaAgent.Guarding;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Rest.Endpoints;
using HaAgent.Rest.PeerClient;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Doctor;

/// <summary>The measurements for <c>haagentctl doctor</c>; see docs/operate/doctor.md.</summary>
internal sealed class DoctorFeature : IAgentFeature
{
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
        AddHostChecks(services, agent);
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

    private static void AddHostChecks(IServiceCollection services, FeatureContext agent)
    {
        var (postgres, clock) = (agent.Postgres.Doctor, agent.Clock);
        Add("the disks", Question.Writes, CheckSchedule.Continuous, context =>
            Task.FromResult(postgres.Disks.Run().Select(finding => finding.ForRole(context.IsLeader)))
        );
        Add(
            "the link to the upstream",
            Question.Failover,
            CheckSchedule.Continuous,
            new UpstreamLinkCheck(clock).RunAsync
        );
        Add("the DCS", Question.Failover, CheckSchedule.Rare, context => DcsChecks.RunAsync(context, clock));
        Add("the certificates", Question.Security, CheckSchedule.Rare, new CertificateChecks(postgres, clock).RunAsync);
        Add("pg_hba.conf", Question.Security, CheckSchedule.Rare, context =>
            postgres.Access.RunAsync(context.Commands)
        );
        services.AddSingleton(provider => new NodeCheck(
            "the connections to the other members",
            Question.Failover,
            CheckSchedule.Rare,
            context =>
                new ConnectionChecks(context, provider.GetRequiredService<HttpPeerClient>(), postgres.Logins).RunAsync()
        ));
        services.AddSingleton(provider => new NodeCheck(
            "the agent's settings",
            Question.Security,
            CheckSchedule.Continuous,
            context => Task.FromResult(CheckAgent(context, agent, provider.GetRequiredService<LeaseGuard>()))
        ));

        void Add(
            string subject,
            Question question,
            CheckSchedule schedule,
            Func<CheckContext, Task<IEnumerable<Finding>>> run
        ) => services.AddSingleton(new NodeCheck(subject, question, schedule, run));
    }

    private static IEnumerable<Finding> CheckAgent(CheckContext context, FeatureContext agent, LeaseGuard guard) =>
        [
            .. HostChecks.CheckApi(context.Options.Rest, context.Commands),
            .. HostChecks.CheckFencing(context.Options.Local.Root, guard.Latest.IsOff, guard.Watchdog.DeviceError),
            .. HostChecks.CheckRewind(context),
            .. HostChecks.CheckJournal(agent.Events.Journal.Fault),
            .. HostChecks.CheckDns(),
            .. HostChecks.CheckReload(agent.Settings.ReloadError, context.Commands),
            .. DcsChecks.CheckRetryTimeout(context.Status.Settings, context.Status.LeaseTerms, context.Commands),
        ];
}
