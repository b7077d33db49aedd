using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Extensibility;
using HaAgent.Hosting.Options;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Model.Findings;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Ports;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Pausing, repointing and resuming PgBouncer; see docs/configure/pgbouncer.md.</summary>
internal sealed class PgBouncerFeature : IAgentFeature
{
    public IEnumerable<SettingSection> Sections => PgBouncerSchema.Sections;

    public async Task CheckAsync(FeatureCheck check, CancellationToken cancellationToken)
    {
        if (check.Options.Find<PgBouncerOptions>() is not { } options)
        {
            return;
        }

        var (errors, findings) = await PoolerValidation.RunAsync(
            options,
            BoottimeTimeProvider.Instance,
            cancellationToken
        );
        check.Errors.AddRange(errors.Select(message => new ConfigurationException(message)));
        check.Findings.AddRange(findings);
    }

    public void AddServices(IServiceCollection services, FeatureContext agent)
    {
        var logger = agent.Log.CreateLogger(PgBouncerLog.Category);
        var context = new PoolerContext(agent.Dcs, agent.Status, agent.Clock, logger)
        {
            Progress = agent.Events.Routing,
            OutageMark = new(agent.Options.Postgres.Scope),
        };
        var poolers = new PgBouncerService(context);
        var log = new PoolerLogCheck();
        var monitor = new PoolerMonitor(context, poolers, agent.Postgres);
        services.AddSingleton(
            new NodeCheck("PgBouncer", Question.Writes, CheckSchedule.Continuous, monitor.RunAsync) { MayBlock = false }
        );
        services.AddSingleton(
            new NodeCheck("PgBouncer's log", Question.Writes, CheckSchedule.Continuous, ReadLogAsync)
            {
                AppliesTo = _ => poolers.LocalLogFile is ['/', ..],
            }
        );
        services.AddSingleton(poolers);
        services.AddSingleton<IConnectionPoolers>(poolers);
        services.AddSingleton<FeatureMetrics>(WriteMetrics);
        services.AddSingleton<IHostedService>(
            new FeatureService(agent, Apply, poolers.DisposeAsync) { UsesCredentials = true }
        );

        Task<IEnumerable<Finding>> ReadLogAsync(CheckContext check) =>
            Task.FromResult(poolers.LocalLogFile is ['/', ..] path ? log.Run(path, check.Commands, context.Now) : []);

        void Apply(AgentOptions options) => poolers.Apply(options.Features.Find<PgBouncerOptions>());
    }

    private static void WriteMetrics(MetricsWriter metrics, NodeStatus status)
    {
        if (status.Pooler is not { } pooler)
        {
            return;
        }

        metrics.WriteFlag("haagent_pgbouncer_up", "Value is 1 while the PgBouncer on this host responds.", pooler.IsUp);
        metrics.WriteFlag(
            "haagent_pgbouncer_follows_leader",
            "Value is 1 while the PgBouncer on this host is known to point to the leader.",
            pooler.FollowsLeader
        );
    }
}
