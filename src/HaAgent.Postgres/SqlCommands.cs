using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Rejoin;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres;

/// <summary>The single commands to a running server: checkpoint, promotion, replay, slots.</summary>
internal sealed class SqlCommands(ServerContext context)
{
    private static readonly TimeSpan CommandWithin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LogicalWithin = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Has a connection of its own and no statement timeout: the more dirty pages there are, the longer a checkpoint takes.
    /// </summary>
    public Task<StepResult> CheckpointAsync(TimeSpan timeout, CancellationToken stop) =>
        Steps.RunAsync(context, "checkpoint", async () =>
        {
            var session = await context.ConnectAsync(timeout, stop).ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                await session.ExecuteAsync(PostgresQueries.Checkpoint).ConfigureAwait(false);
                return null;
            }
        });

    /// <remarks>
    /// Since version 14 a standby pauses replay when its primary got a larger limit than it has itself. When it is told to resume, it ends, and
    /// its next start takes over the limit. In the server's status this looks like an operator's pause. Only the limits show the difference.
    /// </remarks>
    public Task<StepResult> ResumeReplayAsync(CancellationToken stop) =>
        Steps.RunAsync(context, "looking why replay is paused", isRoutine: true, async () =>
        {
            var limits = await context.ControlData.LimitsOfPrimaryAsync(stop).ConfigureAwait(false);
            var session = await context.ConnectAsync(CommandWithin, stop).ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                foreach (var (name, ofPrimary) in limits)
                {
                    var rows = await session.QueryAsync(PostgresQueries.Setting, name).ConfigureAwait(false);
                    if (rows is [[string text]] && long.Parse(text, CultureInfo.InvariantCulture) < ofPrimary)
                    {
                        PgLog.ReplayHalted(context.Log, name, text, ofPrimary);
                        await session.ExecuteAsync(PostgresQueries.ResumeReplay).ConfigureAwait(false);
                        return null;
                    }
                }

                return null;
            }
        });

    /// <remarks>
    /// Does the same as <c>pg_ctl promote</c>: a file and a signal. The file alone may be enough, because any child's message to the postmaster
    /// makes it look for the file. So the clock is read directly before the file is created. A file that was created too late is removed before
    /// the signal.
    /// </remarks>
    public Task<StepResult> PromoteAsync(Timeline next, Instant notAfter, CancellationToken stop) =>
        Steps.RunAsync(context, "promotion", () =>
        {
            var isIssued = false;
            try
            {
                var problem = Promote(next, notAfter, stop);
                isIssued = problem is null;
                return Task.FromResult(problem);
            }
            finally
            {
                if (!isIssued)
                {
                    TakenTimelines.RemoveUnused(context.DataDirectory);
                }
            }
        });

    public Task<StepResult> ChangeSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop) =>
        changes.Any(change => change is SlotChange.CreateLogical or SlotChange.AdvanceLogical)
            ? ChangeLogicalSlotsAsync(changes, stop)
            : Steps.RunAsync(
                context,
                $"changing replication slots ({Words(changes)})",
                isRoutine: changes.All(change => change is SlotChange.Advance),
                async () =>
                {
                    var session = await context.ConnectAsync(CommandWithin, stop).ConfigureAwait(false);
                    await using (session.ConfigureAwait(false))
                    {
                        return await ReplicationSlots.ChangeAsync(session, changes).ConfigureAwait(false);
                    }
                }
            );

    /// <summary>Logical decoding happens in the slot's database. One that cannot be reached is in the way of no other.</summary>
    /// <remarks>What fails here may fail for days, such as a missing plugin. The caller tells of it once.</remarks>
    private async Task<StepResult> ChangeLogicalSlotsAsync(ImmutableArray<SlotChange> changes, CancellationToken stop)
    {
        var began = context.Now;
        var problems = new List<string>();
        foreach (
            var there in changes.GroupBy(change =>
                (change as SlotChange.CreateLogical)?.Database ?? (change as SlotChange.AdvanceLogical)?.Database
            )
        )
        {
            var problem = await Steps
                .TryAsync(async () =>
                {
                    var session = await context.ConnectAsync(LogicalWithin, stop, there.Key).ConfigureAwait(false);
                    await using (session.ConfigureAwait(false))
                    {
                        return await ReplicationSlots.ChangeAsync(session, [.. there]).ConfigureAwait(false);
                    }
                })
                .ConfigureAwait(false);
            if (problem is not null)
            {
                problems.Add($"{string.Join(", ", there.Select(change => change.Name))} in {there.Key}: {problem}");
            }
        }

        return problems.Count == 0
            ? StepResult.Ok(context.Now - began)
            : StepResult.Failed(string.Join("; ", problems), context.Now - began);
    }

    /// <returns>What failed; null when PostgreSQL was told.</returns>
    private string? Promote(Timeline next, Instant notAfter, CancellationToken stop)
    {
        const string TooLate = "the time to promote had passed";
        var path = Path.Combine(context.DataDirectory, "promote");
        var mode = AtomicFile.ModeFor(path, context.DataDirectory);
        if (context.Postmaster.Process is not ServerProcess.Running)
        {
            return "PostgreSQL is not running";
        }

        var control = PgControlFile.Read(context.DataDirectory);
        if (control.State != ControlState.InArchiveRecovery)
        {
            return $"the server is not a standby: its control file says {control.State}";
        }

        PassOver(control.Checkpoint.Timeline, next);
        stop.ThrowIfCancellationRequested();
        var kills = context.Postmaster.Kills;
        var options = new FileStreamOptions
        {
            Mode = FileMode.Create,
            Access = FileAccess.Write,
            UnixCreateMode = mode,
        };
        if (LastMoment.HasPassed(context.Clock, notAfter))
        {
            return TooLate;
        }

        new FileStream(path, options).Dispose();
        if (LastMoment.HasPassed(context.Clock, notAfter) || context.Postmaster.Kills != kills)
        {
            File.Delete(path);
            return TooLate;
        }

        return context.Postmaster.Signal(PidFd.SigUsr1) ? null : "the server ended";
    }

    private void PassOver(Timeline current, Timeline next)
    {
        if (next.Value > current.Value + TakenTimelines.Most)
        {
            PgLog.TimelineNotBelievable(context.Log, next, current);
        }
        else if (TakenTimelines.PassOver(context.DataDirectory, current, next) is > 0 and var passed)
        {
            PgLog.TimelinesPassedOver(context.Log, next, passed);
        }
    }

    private static string Words(ImmutableArray<SlotChange> changes) =>
        string.Join(
            ", ",
            changes.Select(change =>
                change switch
                {
                    SlotChange.CreatePhysical => $"create {change.Name}",
                    SlotChange.Drop => $"drop {change.Name}",
                    _ => $"advance {change.Name}",
                }
            )
        );
}
