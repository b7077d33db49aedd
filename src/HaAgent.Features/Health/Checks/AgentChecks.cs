using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Health.Server;
using HaAgent.Hosting.Events;
using HaAgent.Hosting.Guarding;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Hosting.Settings;
using HaAgent.Model.Findings;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Health.Checks;

/// <summary>The checks of the agent, its host and its connections.</summary>
internal sealed class AgentChecks(
    SettingsSource settings,
    EventRecorder events,
    TimeProvider clock,
    ServerClient postgres,
    HttpPeerClient peers,
    Watchdog watchdog
)
{
    public NodeCheck[] Create()
    {
        var disks = new DiskChecks(postgres);
        return
        [
            new("the agent's state", Question.Security, CheckSchedule.Continuous, context =>
                Task.FromResult(CheckAgent(context))
            )
            {
                MayBlock = false,
            },
            new("the passwords", Question.Security, CheckSchedule.OnChange, context =>
                Task.FromResult(HostChecks.CheckPasswords(context.Options.Local.Root))
            )
            {
                MayBlock = false,
            },
            new("the disks", Question.Writes, CheckSchedule.Periodic, context =>
                Task.FromResult(disks.Run(context.Earlier).Select(finding => finding.ForRole(context.IsLeader)))
            ),
            new("the pre_promote script", Question.Failover, CheckSchedule.Rare, context =>
                Task.FromResult(HostChecks.CheckPrePromote(context.Status.Settings))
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
                new ConnectionChecks(context, peers, new LoginProbe(postgres)).RunAsync()
            ),
            AbsentMemberCheck.Create(peers),
        ];
    }

    private IEnumerable<Finding> CheckAgent(CheckContext context) =>
        [
            .. HostChecks.CheckApi(context.Options.Rest),
            .. HostChecks.CheckFencing(context.Options.Local.Root, context.Status.Guard.IsOff, watchdog.DeviceError),
            .. HostChecks.CheckRewind(context),
            .. HostChecks.CheckJournal(events.Journal.Fault),
            .. HostChecks.CheckDns(),
            .. HostChecks.CheckMistakes(context.Options.Local.Mistakes),
            .. HostChecks.CheckReload(settings.ReloadError),
            .. DcsChecks.CheckRetryTimeout(context.Status.Settings, context.Status.LeaseTerms, context.Commands),
        ];
}
