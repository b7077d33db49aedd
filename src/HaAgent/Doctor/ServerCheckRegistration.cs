using HaAgent.Checks;
using HaAgent.Model.Findings;
using HaAgent.Postgres;
using HaAgent.Postgres.Doctor;
using Microsoft.Extensions.DependencyInjection;

namespace HaAgent.Doctor;

/// <summary>Registers the checks of the local server and of its log.</summary>
internal static class ServerCheckRegistration
{
    public static void Add(IServiceCollection services, LocalPostgresServer postgres)
    {
        var log = postgres.Doctor.Log;
        services.AddSingleton(
            new NodeCheck("PostgreSQL's log", Question.Writes, CheckSchedule.Continuous, context =>
                Task.FromResult(
                    log.Run(
                        Describe(context),
                        shouldStream: context.Status.Upstream is { HasAddress: true },
                        context.Status.View?.State.Server.LastStartFailure?.Detail
                    )
                )
            )
        );
        services.AddSingleton(
            new NodeCheck("the sessions, slots and archive", Question.Writes, CheckSchedule.Continuous, async context =>
                (await postgres.Doctor.Checker.CheckActivityAsync(Describe(context))).Select(AddArchiveError)
            )
        );
        services.AddSingleton(
            new NodeCheck("PostgreSQL's configuration files", Question.Failover, CheckSchedule.Rare, context =>
                postgres.Doctor.Checker.CheckFilesAsync(Describe(context))
            )
        );

        Finding AddArchiveError(Finding finding) =>
            finding.IsFault && finding.Kind == FindingCatalog.ArchiveFailing
                ? finding with
                {
                    Detail = log.ArchiveError,
                }
                : finding;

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
