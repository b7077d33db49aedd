using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres;

/// <summary>Changes <c>synchronous_standby_names</c> and waits until the new value is in effect.</summary>
/// <remarks>
/// Commits may be waiting for the change, so this class edits one line of the file and skips the full check that
/// <see cref="ConfigurationApply"/> performs. It polls through the probe's open connection, because waiting clients may
/// occupy all other connection slots.
/// </remarks>
internal sealed class CommitNamesChange(ServerContext context, Observer observer)
{
    private static readonly TimeSpan InForceWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(5);

    public async Task<StepResult> RunAsync(string names, CancellationToken stop)
    {
        string? overridden = null;
        var result = await Steps.RunAsync(
            context,
            "changing " + CommitNamesSetting.Parameter,
            isRoutine: true,
            async () =>
            {
                if (!context.CommitNames.Put(names, context.Files.ConfPath(context.Configuration)))
                {
                    return "the agent has not generated the server's configuration file yet";
                }

                overridden = Overridden(names);
                return overridden is null ? await ReloadAsync(names, stop) : null;
            }
        );
        return overridden is null ? result : StepResult.Failed(overridden, result.Took);
    }

    /// <summary>
    /// Handles a value set by ALTER SYSTEM. The value is removed on a server that is not yet a primary. On a primary it
    /// is kept, because the operator may have set it in an emergency.
    /// </summary>
    /// <returns>A description of the conflict, or null if the generated file determines the value.</returns>
    private string? Overridden(string names)
    {
        if (PgControlFile.Read(context.DataDirectory).State != ControlState.InProduction)
        {
            context.CommitNames.ResetAlterSystem(names, context.Warn);
            return null;
        }

        if (context.CommitNames.ByAlterSystem() is not { } other || other == names)
        {
            return null;
        }

        var problem =
            $"{CommitNamesSetting.Parameter} = '{other}' was set by ALTER SYSTEM and overrides what synchronous_mode needs. To remove it: "
            + $"ALTER SYSTEM RESET {CommitNamesSetting.Parameter}";
        context.Warn(problem);
        return problem;
    }

    private async Task<string?> ReloadAsync(string names, CancellationToken stop)
    {
        var before = (context.Board.Latest.Sql as SqlReading.Answered)?.SynchronousStandbyNames;
        if (!context.Postmaster.Signal(PidFd.SigHup))
        {
            return "PostgreSQL is not running";
        }

        var until = context.Now + InForceWithin;
        while (true)
        {
            var reading = await observer.AnswerAsync(until, stop);
            if (reading.Sql is SqlReading.Answered answered && answered.SynchronousStandbyNames == names)
            {
                if (before == names)
                {
                    return null;
                }

                if (before is not null)
                {
                    PgLog.ParameterChanged(context.Log, CommitNamesSetting.Parameter, before, names);
                }

                if (!answered.InRecovery && names.Length > 0)
                {
                    await LetStandbysAnswerAsync(stop);
                }

                return null;
            }

            if (context.Now >= until)
            {
                return $"'{names}' is not in effect {InForceWithin.TotalSeconds:0} s after PostgreSQL was reloaded";
            }

            await Task.Delay(LookEvery, context.Clock, stop);
        }
    }

    /// <summary>
    /// Writes a small amount of WAL so that the new synchronous standbys reply, which releases waiting commits. A
    /// standby that is caught up would otherwise not reply until its <c>wal_receiver_status_interval</c> (10 s by
    /// default) expires.
    /// </summary>
    private async Task LetStandbysAnswerAsync(CancellationToken stop)
    {
        await using var session = await context.ConnectAsync(InForceWithin, stop);
        await session.ExecuteAsync(PostgresQueries.WaitForNoStandby);
        await session.ExecuteAsync(PostgresQueries.WriteLittle);
        await Task.Delay(StandbyProgress.UntilAllHaveReloaded, context.Clock, stop);
        await session.ExecuteAsync(PostgresQueries.WriteLittle);
    }
}
