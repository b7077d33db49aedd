using HaAgent.Core.Replication;
using HaAgent.Core.Server;
using HaAgent.Guard;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres;

/// <summary>Changes <c>synchronous_standby_names</c>, and waits until it is in force.</summary>
/// <remarks>
/// Commits may be waiting for this. So it changes one line of the file, and does not check the whole configuration as <see
/// cref="ConfigurationApply"/> does. It asks through the probe, whose connection is open already: new ones may all be taken by waiting clients.
/// </remarks>
internal sealed class CommitNamesChange(ServerContext context, Observer observer)
{
    private static readonly TimeSpan InForceWithin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(5);

    public async Task<StepResult> RunAsync(string names, CancellationToken stop)
    {
        string? overridden = null;
        var result = await Steps
            .RunAsync(context, "changing " + CommitNamesSetting.Parameter, isRoutine: true, async () =>
            {
                if (!context.CommitNames.Put(names, context.Files.ConfPath(context.Configuration)))
                {
                    return "the server's configuration file was not written by the agent yet";
                }

                overridden = Overridden(names);
                return overridden is null ? await ReloadAsync(names, stop).ConfigureAwait(false) : null;
            })
            .ConfigureAwait(false);
        return overridden is null ? result : StepResult.Failed(overridden, result.Took);
    }

    /// <summary>On a primary ALTER SYSTEM stands: it may be an operator's way out of an emergency.</summary>
    /// <returns>What is wrong; null: nothing is.</returns>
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
            var reading = await observer.AnswerAsync(until, stop).ConfigureAwait(false);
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
                    await LetStandbysAnswerAsync(stop).ConfigureAwait(false);
                }

                return null;
            }

            if (context.Now >= until)
            {
                return $"PostgreSQL was told to reload, and '{names}' is not in force after {InForceWithin.TotalSeconds:0} s";
            }

            await Task.Delay(LookEvery, context.Clock, stop).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Commits that wait go on when one of the new standbys answers. One that has everything already would not answer before there is more
    /// WAL, or its <c>wal_receiver_status_interval</c> of 10 s is over. So this writes a little.
    /// </summary>
    private async Task LetStandbysAnswerAsync(CancellationToken stop)
    {
        var session = await context.ConnectAsync(InForceWithin, stop).ConfigureAwait(false);
        await using (session.ConfigureAwait(false))
        {
            await session.ExecuteAsync(PostgresQueries.WaitForNoStandby).ConfigureAwait(false);
            await session.ExecuteAsync(PostgresQueries.WriteLittle).ConfigureAwait(false);
            await Task.Delay(StandbyProgress.UntilAllHaveReloaded, context.Clock, stop).ConfigureAwait(false);
            await session.ExecuteAsync(PostgresQueries.WriteLittle).ConfigureAwait(false);
        }
    }
}
