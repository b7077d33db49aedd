using HaAgent.Checks;
using HaAgent.Model.Findings;
using HaAgent.Postgres;
using HaAgent.Postgres.Doctor;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Doctor;

/// <summary>Registers the checks of the <see cref="ServerChecker"/>.</summary>
internal static class ServerCheckRegistration
{
    public static void Add(IServiceCollection services, LocalPostgresServer postgres)
    {
        services.AddSingleton(
            new NodeCheck("the sessions, slots and archive", Question.Writes, CheckSchedule.Continuous, context =>
                postgres.Doctor.Checker.CheckActivityAsync(Describe(context))
            )
        );
        services.AddSingleton(
            new NodeCheck("PostgreSQL's configuration files", Question.Failover, CheckSchedule.Rare, context =>
                postgres.Doctor.Checker.CheckFilesAsync(Describe(context))
            )
        );

        CheckedMember Describe(CheckContext context) =>
            new(context.Commands, postgres.Configuration, context.IsLeader)
            {
                NoFailover = context.Status.Settings.Tags.NoFailover,
                IsInStandbyCluster = context.Status.Settings.Standby is not null,
                Members = context.Status.LastCluster?.Members ?? [],
                PendingRestart = context.Status.PendingRestart.Select(parameter => parameter.Name),
                OversizedSlot = context.Status.View?.State.Housekeeping.OversizedSlot,
            };
    }
}
