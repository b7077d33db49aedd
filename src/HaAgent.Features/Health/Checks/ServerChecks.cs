using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Health.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Health.Checks;

/// <summary>The checks of the local server and of its log.</summary>
internal sealed class ServerChecks(ServerClient postgres)
{
    private readonly LogChecks _log = new(postgres);
    private readonly ServerChecker _checker = new(postgres);

    public NodeCheck[] All =>
        [
            new("PostgreSQL's log", Question.Writes, CheckSchedule.Continuous, context =>
                Task.FromResult(ReadLog(context))
            ),
            new("the sessions", Question.Writes, CheckSchedule.Continuous, CheckSessionsAsync)
            {
                AppliesTo = _ => postgres.Readings.Latest.InRecovery == false,
            },
            new("a new login", Question.Writes, CheckSchedule.Login, LogInAsync)
            {
                AppliesTo = context => IsUp(context) && context.IsLeader,
            },
            new("a new login", Question.Failover, CheckSchedule.Rare, LogInAsync)
            {
                AppliesTo = context => IsUp(context) && !context.IsLeader,
            },
            new("the limits, slots and archive", Question.Writes, CheckSchedule.Periodic, CheckActivityAsync)
            {
                AppliesTo = context => context.IsLeader,
            },
            new("the limits and slots", Question.Failover, CheckSchedule.OnChange, CheckActivityAsync)
            {
                AppliesTo = context => !context.IsLeader,
            },
            new("PostgreSQL's configuration files", Question.Security, CheckSchedule.Rare, context =>
                _checker.CheckFilesAsync(Describe(context))
            )
            {
                FindsStartFaults = true,
            },
        ];

    private bool IsUp(CheckContext context) =>
        postgres.Readings.Latest.IsRunning && context.Status.State == PostgresState.Running;

    private IEnumerable<Finding> ReadLog(CheckContext context)
    {
        var shouldStream = context.Status.Upstream is { HasAddress: true };
        var startError = context.Status.View?.State.Server.LastStartFailure?.Detail;

        // The check of the sessions also reads the log, and checks run concurrently.
        lock (_log)
        {
            return [.. _log.Run(Describe(context), shouldStream, startError)];
        }
    }

    private Task<IEnumerable<Finding>> CheckSessionsAsync(CheckContext context)
    {
        ReadLog(context); // Otherwise, writes that failed before a commit would be counted after it.
        return _checker.CheckSessionsAsync(Describe(context));
    }

    private async Task<IEnumerable<Finding>> LogInAsync(CheckContext context) =>
        await new LoginProbe(postgres).CheckLocalAsync() is { } finding ? [finding.ForRole(context.IsLeader)] : [];

    private Task<IEnumerable<Finding>> CheckActivityAsync(CheckContext context)
    {
        ReadLog(context); // The finding about a failing archive quotes its latest error.
        return _checker.CheckActivityAsync(Describe(context));
    }

    private CheckedMember Describe(CheckContext context) =>
        new(context.Commands, postgres.Configuration, context.IsLeader)
        {
            NoFailover = context.Status.Settings.Tags.NoFailover,
            IsInStandbyCluster = context.Status.Settings.Standby is not null,
            Faults = context.Faults,
            Earlier = context.Earlier,
            FailedWrites = _log.FailedWrites,
            Members = context.Status.LastCluster?.Members ?? [],
            IsSyncModeOn = context.Status.Settings.Sync.IsOn,
            MemberSlots = context.Status.LastCluster?.GetMemberSlotNames() ?? [],
            ArchiveError = _log.ArchiveError,
            PermanentSlots = context.Status.Settings.PermanentSlots.Select(slot => slot.Name),
            PendingRestart = context.Status.PendingRestart.Select(parameter => parameter.Name),
            OversizedSlot = context.Status.View?.State.Housekeeping.OversizedSlot,
        };
}
