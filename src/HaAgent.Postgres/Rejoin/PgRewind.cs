using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Sql;
using Npgsql;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Synchronizes a diverged data directory with the leader by running <c>pg_rewind</c>.</summary>
/// <param name="saveDivergedWal">See <see cref="IPostgresServer.SaveDivergedWalAsync"/>.</param>
internal sealed class PgRewind(
    ServerContext context,
    Func<DivergenceFacts, CancellationToken, Task<StepResult>> saveDivergedWal
)
{
    /// <summary>
    /// Generous, because the tool reads all WAL since the fork point and copies the changed blocks. Canceling the job
    /// kills it.
    /// </summary>
    private static readonly TimeSpan Within = TimeSpan.FromDays(1);
    private static readonly TimeSpan LeaderAnswersWithin = TimeSpan.FromSeconds(5);

    /// <summary>The exit code of a PostgreSQL program that has reported its error.</summary>
    private const int OwnFailure = 1;

    /// <summary>
    /// Output shorter than this many characters has certainly not been truncated by the process runner.
    /// </summary>
    private const int SurelyWhole = 64 * 1024;

    /// <summary>Texts that indicate an error message. The last one is printed after an unknown option.</summary>
    private static readonly string[] SignsOfAnError = ["error:", "fatal:", "--help\" for more information"];

    private readonly WalRescue _wal = new(context);
    private readonly SingleUserRecovery _recovery = new(context);

    /// <summary>Performs the steps that do not need the leader. Calling it again has no further effect.</summary>
    /// <returns>The reason why a rewind is not possible now, or null if it is.</returns>
    public async Task<RewindResult?> PrepareAsync(CancellationToken stop) =>
        await GuardedAsync(() => TryToPrepareAsync(stop));

    public async Task<RewindResult> RunAsync(Upstream leader, CancellationToken stop) =>
        (await GuardedAsync(async () => await TryAsync(leader, stop)))!;

    private async Task<RewindResult?> GuardedAsync(Func<Task<RewindResult?>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without the marker, pg_rewind has not changed anything, so an error such as a full disk has not damaged
            // the data directory.
            return Report(context.RewindMarker.Exists ? RewindOutcome.Failed : RewindOutcome.NotBegun, e.Message);
        }
    }

    private async Task<RewindResult?> TryToPrepareAsync(CancellationToken stop)
    {
        if (context.Postmaster.Process is not ServerProcess.None)
        {
            // The server's last processes may still be exiting, so the rewind is retried.
            return Report(RewindOutcome.NotBegun, "the server is running");
        }

        if (context.Layout.Objection(context.Configuration) is { } objection)
        {
            // pg_rewind may start a server itself, which this problem would prevent. The data is intact and must not be
            // removed, so the rewind is retried.
            return Report(RewindOutcome.NotBegun, objection);
        }

        if (await ObstacleAsync(stop) is { } obstacle)
        {
            return Report(RewindOutcome.NotPossible, obstacle);
        }

        if (context.RewindMarker.Exists)
        {
            return Report(
                RewindOutcome.Failed,
                "an earlier rewind was interrupted: the data directory mixes two histories and must be reinitialized"
            );
        }

        await _wal.ArchiveReadyAsync(stop);
        var control = await context.ControlData.FactsAsync(stop);
        if (!TellsItsTimeline(control) && await _recovery.RunAsync(stop) is { } problem)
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
        if (await TryToPrepareAsync(stop) is { } obstacle)
        {
            return obstacle;
        }

        PassFile.Write(context.Options.PassFile, address, context.Options.Rewind, context.Options.Replication);
        var preparation = new RewindPreparation(context);
        ProcessResult result;
        try
        {
            var isRemote = leader.Remote is not null;
            if (await preparation.FindObstacleAsync(address, isRemote, stop) is { } found)
            {
                return Report(found.Outcome, found.Detail);
            }

            // The diverged WAL is still complete, because crash recovery was run without recycling segments.
            var facts = await new Divergence(context).CompareAsync(leader, stop);
            if (await saveDivergedWal(facts, stop) is { Done: false } unsaved)
            {
                return Report(RewindOutcome.NotBegun, unsaved.Detail);
            }

            result = await RunToolAsync(address, stop);
        }
        finally
        {
            preparation.PutModesBack();
        }

        context.Copies.PutBack(remembered);
        return await EvaluateResultAsync(result, address, stop);
    }

    private async Task<RewindResult> EvaluateResultAsync(
        ProcessResult result,
        UpstreamAddress address,
        CancellationToken stop
    )
    {
        if (result.Succeeded)
        {
            // Remove the marker first, so that a later failure does not invalidate the data directory.
            context.RewindMarker.Remove();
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
                $"interrupted after it had begun to change files: the member must be reinitialized (pg_rewind: {result.Complaint})"
            );
        }

        context.RewindMarker.Remove();

        var leaderIsWell = await LeaderIsWellAsync(address, stop);
        var usable = await context.ControlData.FactsAsync(stop) is not null;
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
            // The marker may exist despite the error, and would invalidate the intact data directory.
            context.RewindMarker.Remove();
            throw;
        }
    }

    /// <summary>
    /// Whether a full disk may have caused crash recovery to fail. Recovery needs space for new WAL segments, and can
    /// be retried.
    /// </summary>
    private bool HasNoSpaceLeft()
    {
        const long TwoWalFiles = 32 << 20;
        string[] folders = [context.DataDirectory, Path.Combine(context.DataDirectory, "pg_wal")];
        return folders.Any(folder => new DriveInfo(folder).AvailableFreeSpace < TwoWalFiles);
    }

    /// <summary>
    /// Whether pg_rewind failed before it began to copy. It must have exited with its own error message, and its
    /// complete output must lack the <c>--progress</c> line that announces the copying.
    /// </summary>
    private static bool HasChangedNothing(ProcessResult result)
    {
        var said = result.Error + result.Output;
        return result.ExitCode == OwnFailure
            && said.Length < SurelyWhole
            && SignsOfAnError.Any(sign => said.Contains(sign, StringComparison.Ordinal))
            && !said.Contains("need to copy", StringComparison.Ordinal);
    }

    /// <summary>Whether the control file shows pg_rewind the server's final LSN and timeline.</summary>
    /// <remarks>
    /// Before version 16, pg_rewind reads only the timeline of the last checkpoint. If the server switched timelines
    /// and stopped before its next checkpoint, that timeline is outdated, and pg_rewind would find nothing to do.
    /// </remarks>
    private static bool TellsItsTimeline(ControlFacts? control) =>
        control?.State switch
        {
            ControlState.ShutDown => true,
            ControlState.ShutDownInRecovery => control.MinimumRecoveryEnd.Timeline <= control.Checkpoint.Timeline,
            _ => false,
        };

    /// <summary>Returns why a rewind cannot work at all, or null.</summary>
    private async Task<string?> ObstacleAsync(CancellationToken stop)
    {
        var tool = context.Configuration.Tool("pg_rewind");
        if (!UnixFile.IsExecutable(tool))
        {
            return $"{tool} does not exist: check postgresql.bin_dir";
        }

        var control = await context.ControlData.FactsAsync(stop);
        if (control is null)
        {
            return "the local control file cannot be read";
        }

        return control.ChecksumsOrHints
            ? null
            : "neither wal_log_hints nor data checksums were on when this server last ran";
    }

    /// <summary>
    /// Runs pg_rewind, and repeats it as long as it fails on a missing WAL segment that can be restored from the
    /// archive.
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

        // This reads files and may fail, so do it before the marker is written.
        var arguments = Arguments(connection, out var restoresItself);
        Mark();
        while (true)
        {
            var command = new Command(context.Configuration.Tool("pg_rewind"), arguments) { Environment = environment };
            var result = await context.Runner.RunAsync(command, Within, stop);
            var isFinal = result.Succeeded || restoresItself;
            var missing = isFinal ? null : WalRescue.MissingFile(result.Error + result.Output);
            if (missing is null || !fetched.Add(missing) || !await _wal.RestoreAsync(missing, stop))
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

        // With --restore-target-wal, pg_rewind fails unless the server's files set restore_command. Those of a former
        // primary do not.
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
            await using var session = await SqlSession.OpenAsync(
                context.Connections.ForRewind(leader),
                context.Clock,
                LeaderAnswersWithin,
                stop
            );
            return (await session.QueryAsync(PostgresQueries.IsInRecovery)) is [[false]];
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
            PgLog.StepFailed(context.Log, "rewind", $"{detail}. It will be retried");
        }
        else
        {
            PgLog.StepFailed(context.Log, $"rewind ({outcome})", detail);
        }

        return new RewindResult(outcome, detail);
    }
}
