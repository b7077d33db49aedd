using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Makes a diverged data directory a copy of the leader's by <c>pg_rewind</c>.</summary>
/// <param name="saveDivergedWal"><see cref="IPostgresServer.SaveDivergedWalAsync"/>.</param>
internal sealed class PgRewind(
    ServerContext context,
    Func<DivergenceFacts, CancellationToken, Task<StepResult>> saveDivergedWal
)
{
    /// <summary>It reads the whole WAL since the divergence and copies the differences. Cancelling the job ends it.</summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(1);
    private static readonly TimeSpan LeaderAnswersWithin = TimeSpan.FromSeconds(5);

    /// <summary>The exit code of a PostgreSQL program that has reported its error.</summary>
    private const int OwnFailure = 1;

    /// <summary>Characters. Only the last part of the tools' output is kept.</summary>
    private const int SurelyWhole = 64 * 1024;

    /// <summary>The last one follows an option that pg_rewind does not know.</summary>
    private static readonly string[] SignsOfAnError = ["error:", "fatal:", "--help\" for more information"];

    private readonly WalRescue _wal = new(context);
    private readonly SingleUserRecovery _recovery = new(context);

    /// <summary>The part of the work that needs no other server. When it was done once, the next call does nothing.</summary>
    /// <returns>The reason why a rewind is not possible now; null: there is none.</returns>
    public async Task<RewindResult?> PrepareAsync(CancellationToken stop) =>
        await GuardedAsync(() => TryToPrepareAsync(stop)).ConfigureAwait(false);

    public async Task<RewindResult> RunAsync(Upstream leader, CancellationToken stop) =>
        (await GuardedAsync(async () => await TryAsync(leader, stop).ConfigureAwait(false)).ConfigureAwait(false))!; // it always tells

    private async Task<RewindResult?> GuardedAsync(Func<Task<RewindResult?>> step)
    {
        try
        {
            return await step().ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without a marker, pg_rewind was not started, or has changed nothing. The data directory is not damaged, for example when the disk
            // is full.
            return Report(context.RewindMarker.Exists ? RewindOutcome.Failed : RewindOutcome.NotBegun, e.Message);
        }
    }

    private async Task<RewindResult?> TryToPrepareAsync(CancellationToken stop)
    {
        if (context.Postmaster.Process is not ServerProcess.None)
        {
            return Report(RewindOutcome.NotBegun, "the server is running"); // its last processes may only just be ending
        }

        if (context.Layout.Objection(context.Configuration) is { } objection)
        {
            // pg_rewind may also start a server. Its failure does not mean that the data is damaged, so the data must not be removed. Try again.
            return Report(RewindOutcome.NotBegun, objection);
        }

        if (await ObstacleAsync(stop).ConfigureAwait(false) is { } obstacle)
        {
            return Report(RewindOutcome.NotPossible, obstacle);
        }

        if (context.RewindMarker.Exists)
        {
            return Report(
                RewindOutcome.Failed,
                "an earlier rewind was broken off: what lies here is of two histories, and only a new copy helps"
            );
        }

        await _wal.ArchiveReadyAsync(stop).ConfigureAwait(false);
        var control = await context.ControlData.FactsAsync(stop).ConfigureAwait(false);
        if (!TellsItsTimeline(control) && await _recovery.RunAsync(stop).ConfigureAwait(false) is { } problem)
        {
            return Report(
                HasNoSpaceLeft() ? RewindOutcome.NotBegun : RewindOutcome.Failed,
                $"crash recovery before the rewind: {problem}"
            );
        }

        return null;
    }

    private async Task<RewindResult> TryAsync(Upstream leader, CancellationToken stop)
    {
        if (!UpstreamAddress.TryParse(leader.ConnUrl, out var address))
        {
            return Report(RewindOutcome.NotBegun, $"the conn_url of {leader.Name} is '{leader.ConnUrl}'");
        }

        var remembered = context.Copies.RememberForRewind(context.Configuration);
        if (await TryToPrepareAsync(stop).ConfigureAwait(false) is { } obstacle)
        {
            return obstacle;
        }

        PassFile.Write(context.Options.PassFile, address, context.Options.Rewind, context.Options.Replication);
        var preparation = new RewindPreparation(context);
        ProcessResult result;
        try
        {
            if (
                await preparation
                    .FindObstacleAsync(address, isRemote: leader.Remote is not null, stop)
                    .ConfigureAwait(false) is
                { } found
            )
            {
                return Report(found.Outcome, found.Detail);
            }

            // Crash recovery has recycled no segment: see SingleUserRecovery.
            var facts = await new Divergence(context).CompareAsync(leader, stop).ConfigureAwait(false);
            if (await saveDivergedWal(facts, stop).ConfigureAwait(false) is { Done: false } unsaved)
            {
                return Report(RewindOutcome.NotBegun, unsaved.Detail);
            }

            result = await RunToolAsync(address, stop).ConfigureAwait(false);
        }
        finally
        {
            preparation.PutModesBack();
        }

        context.Copies.PutBack(remembered);
        if (result.Succeeded)
        {
            context.RewindMarker.Remove(); // from here on a failure does not cost the data directory
            if (context.Configuration.HasLogicalSlots)
            {
                new SlotFiles(context.DataDirectory).RemoveLogical();
            }

            var unneeded = (result.Output + result.Error).Contains("no rewind required", StringComparison.Ordinal);
            return Report(unneeded ? RewindOutcome.NotNeeded : RewindOutcome.Done, "");
        }

        if (!HasChangedNothing(result))
        {
            return Report(
                RewindOutcome.Failed,
                $"broken off after it had begun to change files: only a new copy helps (pg_rewind: {result.Complaint})"
            );
        }

        context.RewindMarker.Remove();

        var leaderIsWell = await LeaderIsWellAsync(address, stop).ConfigureAwait(false);
        var usable = await context.ControlData.FactsAsync(stop).ConfigureAwait(false) is not null;
        return Report(
            leaderIsWell || !usable ? RewindOutcome.Failed : RewindOutcome.NotBegun,
            $"pg_rewind: {result.Complaint}"
        );
    }

    private void Mark()
    {
        try
        {
            context.RewindMarker.Write();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            context.RewindMarker.Remove(); // the marker may exist in spite of the error, and would cost the data directory
            throw;
        }
    }

    /// <summary>Crash recovery creates new WAL files, and fails if there is no space for them. It can be repeated.</summary>
    private bool HasNoSpaceLeft()
    {
        const long TwoWalFiles = 32 << 20;
        string[] folders = [context.DataDirectory, Path.Combine(context.DataDirectory, "pg_wal")];
        return folders.Any(folder => new DriveInfo(folder).AvailableFreeSpace < TwoWalFiles);
    }

    /// <summary>
    /// Whether pg_rewind has ended before it began to copy. It must have ended by itself with an error message, its output must be complete, and
    /// the output must not have the line that pg_rewind writes, with progress messages on, when it begins to copy.
    /// </summary>
    private static bool HasChangedNothing(ProcessResult result)
    {
        var said = result.Error + result.Output;
        return result.ExitCode == OwnFailure
            && said.Length < SurelyWhole
            && SignsOfAnError.Any(sign => said.Contains(sign, StringComparison.Ordinal))
            && !said.Contains("need to copy", StringComparison.Ordinal);
    }

    /// <summary>Whether pg_rewind can read from the control file where this server ended, and on which timeline.</summary>
    /// <remarks>
    /// Before version 16 it reads only the timeline of the last checkpoint. That is an older one when the server was promoted and ended before
    /// its first checkpoint. Then pg_rewind would find nothing to do.
    /// </remarks>
    private static bool TellsItsTimeline(ControlFacts? control) =>
        control?.State switch
        {
            ControlState.ShutDown => true,
            ControlState.ShutDownInRecovery => control.MinimumRecoveryEnd.Timeline <= control.Checkpoint.Timeline,
            _ => false,
        };

    /// <summary>The reason why a rewind cannot work at all; null: there is none.</summary>
    private async Task<string?> ObstacleAsync(CancellationToken stop)
    {
        var tool = context.Configuration.Tool("pg_rewind");
        if (!UnixFile.IsExecutable(tool))
        {
            return $"{tool} is not there: is postgresql.bin_dir right?";
        }

        var control = await context.ControlData.FactsAsync(stop).ConfigureAwait(false);
        return control is null ? "the local control file cannot be read"
            : !control.ChecksumsOrHints ? "neither wal_log_hints nor data checksums were on when this server last ran"
            : null;
    }

    /// <summary>
    /// Runs the tool again as long as each run misses another WAL file that can be fetched from the archive.
    /// </summary>
    private async Task<ProcessResult> RunToolAsync(UpstreamAddress leader, CancellationToken stop)
    {
        var fetched = new HashSet<string>(StringComparer.Ordinal);
        var keys = ConnInfo.To(
            leader,
            context.Options.Rewind,
            context.Configuration.Database,
            context.Binary.LastVersion
        );
        keys["target_session_attrs"] = "read-write";
        var (connection, environment) = ConnInfo.ForTool(keys, context.Options.PassFile);
        environment["PGOPTIONS"] = "-c statement_timeout=0";
        foreach (var (name, value) in context.EnvironmentForServer())
        {
            environment[name] = value;
        }

        var arguments = Arguments(connection, out var restoresItself); // reads files: if that fails, the data is not yet marked as damaged
        Mark();
        while (true)
        {
            var command = new Command(context.Configuration.Tool("pg_rewind"), arguments) { Environment = environment };
            var result = await context.Runner.RunAsync(command, Within, stop).ConfigureAwait(false);
            if (
                result.Succeeded
                || restoresItself
                || WalRescue.MissingFile(result.Error + result.Output) is not { } missing
                || !fetched.Add(missing)
                || !await _wal.RestoreAsync(missing, stop).ConfigureAwait(false)
            )
            {
                return result;
            }
        }
    }

    private List<string> Arguments(string connection, out bool restoresItself)
    {
        var configuration = context.Configuration;
        var version = context.Binary.LastVersion;
        List<string> arguments =
        [
            "--progress",
            $"--target-pgdata={context.DataDirectory}",
            $"--source-server={connection}",
            .. configuration.RewindArguments,
        ];
        var elsewhere = context.Options.ConfigDirectory != context.DataDirectory;

        // pg_rewind takes the command from the server's files, and fails if it is not there. A former primary does not have it there.
        restoresItself =
            (!elsewhere || version.Has(PostgresCapability.RewindConfigFile))
            && ConfReader.Read(context.Files.ConfPath(configuration)).InForce("restore_command")
                is { Value.Length: > 0 };
        if (restoresItself)
        {
            arguments.Add("--restore-target-wal");
        }

        if (elsewhere && version.Has(PostgresCapability.RewindConfigFile))
        {
            arguments.Add("--config-file=" + context.Files.ConfPath(configuration));
        }

        return arguments;
    }

    private async Task<bool> LeaderIsWellAsync(UpstreamAddress leader, CancellationToken stop)
    {
        try
        {
            var session = await SqlSession
                .OpenAsync(context.Connections.ForRewind(leader), context.Clock, LeaderAnswersWithin, stop)
                .ConfigureAwait(false);
            await using (session.ConfigureAwait(false))
            {
                return (await session.QueryAsync(PostgresQueries.IsInRecovery).ConfigureAwait(false)) is [[false]];
            }
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return false;
        }
    }

    private RewindResult Report(RewindOutcome outcome, string detail)
    {
        if (outcome is RewindOutcome.Done or RewindOutcome.NotNeeded)
        {
            PgLog.StepDone(context.Log, $"rewind ({outcome})", 0);
        }
        else if (outcome is RewindOutcome.NotBegun)
        {
            PgLog.StepFailed(context.Log, "rewind", $"{detail}. It will be tried again");
        }
        else
        {
            PgLog.StepFailed(context.Log, $"rewind ({outcome})", detail);
        }

        return new(outcome, detail);
    }
}
