using HaAgent.Model.Server;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Reconfiguration;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Connections.Sql;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Lifecycle;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Postgres.Wal.Diverged;
using HaAgent.Postgres.Wal.Files;
using Npgsql;

namespace HaAgent.Postgres.Replication.Rewind;

/// <summary>Synchronizes a diverged data directory with the leader by running <c>pg_rewind</c>.</summary>
/// <remarks>
/// A marker file exists while <c>pg_rewind</c> runs. If the marker is left behind, the data directory may be partly
/// overwritten and must be reinitialized.
/// </remarks>
internal sealed class PgRewind(
    ServerContext context,
    ArchiveBacklog backlog,
    ConfigurationApplier applier,
    DivergedWalSaver divergedWal
)
{
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(5);

    private readonly SingleUserRecovery _recovery = new(context);
    private readonly PgRewindCommand _command = new(context);
    private readonly ServerLogs _logs = new(context);

    /// <summary>
    /// Performs the preparation that does not need the leader, such as crash recovery. Repeating the call has no
    /// further effect.
    /// </summary>
    /// <returns>The failure, or null if the data directory is ready for a rewind.</returns>
    public async Task<RewindResult?> PrepareAsync(CancellationToken cancellationToken) =>
        await CatchIoErrorsAsync(() => PrepareDataDirectoryAsync(cancellationToken));

    /// <inheritdoc cref="IServerData.RewindAsync"/>
    public async Task<RewindResult> RunAsync(
        Upstream leader,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    )
    {
        var startedAt = context.Now;
        var result = (
            await CatchIoErrorsAsync(async () => await RewindAsync(leader, leaderHasAllCommits, cancellationToken))
        )!;
        if (result.Outcome == RewindOutcome.Done)
        {
            PgLog.StepDone(context.Log, "rewind", (context.Now - startedAt).TotalSeconds);
        }

        return result;
    }

    private async Task<RewindResult?> CatchIoErrorsAsync(Func<Task<RewindResult?>> step)
    {
        try
        {
            return await step();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or StalledException)
        {
            // The rewind marker is written before pg_rewind starts. If there is no marker, the data directory is not
            // partly overwritten, so the rewind can be retried after an error such as a full disk.
            // An interruption can lead to the removal of the data, so leave an unreadable marker to the next attempt.
            var hasStarted = OptionalRead.Run(() => context.RewindMarker.Exists);
            return Report(hasStarted ? RewindOutcome.Interrupted : RewindOutcome.NotStarted, e.Message);
        }
    }

    private async Task<RewindResult?> PrepareDataDirectoryAsync(CancellationToken cancellationToken)
    {
        if (!context.VerifyStopped())
        {
            // The server's last processes may still be exiting. NotStarted makes the caller retry.
            return Report(RewindOutcome.NotStarted, "the server is running");
        }

        if (context.Layout.ValidateForStart(context.Configuration)?.Text is { } layoutProblem)
        {
            // pg_rewind may start a server itself, which would fail with this layout of the configuration files. The
            // data is intact and must not be removed, so report NotStarted, which makes the caller retry.
            return Report(RewindOutcome.NotStarted, layoutProblem);
        }

        if (context.RewindMarker.Exists)
        {
            return Report(
                RewindOutcome.Failed,
                "an earlier rewind was interrupted: the data directory mixes two histories and must be reinitialized"
            );
        }

        if (await CheckPrerequisitesAsync(cancellationToken) is { } failure)
        {
            return failure;
        }

        // The options of the tools depend on the version, which is not known yet if the agent has never started the
        // server.
        await context.Binary.GetInfoAsync(cancellationToken);
        var control = await context.ControlData.ReadFactsAsync(cancellationToken);
        return HasReliableTimeline(control) ? null : await RecoverAsync(cancellationToken);
    }

    /// <summary>A failed rewind can cause the data's removal, so only evidence of damage counts as one.</summary>
    private async Task<RewindResult?> RecoverAsync(CancellationToken cancellationToken)
    {
        if (await _recovery.RunAsync(cancellationToken) is not { } problem)
        {
            return null;
        }

        var detail = $"crash recovery before the rewind: {problem}";
        if (ToolMessages.ShowsDamagedData(problem.Text))
        {
            return Report(RewindOutcome.Failed, detail);
        }

        // The cause may be a parameter, and nothing else writes the operator's correction while the server is stopped.
        // As before a start in recovery, the unarchived WAL is taken over before standby.signal is written.
        backlog.KeepIfFormerPrimary();
        await applier.RunAsync(new(IsPrimary: false, Follow: null, Force: false), cancellationToken);
        return Report(RewindOutcome.NotStarted, detail);
    }

    private async Task<RewindResult> RewindAsync(
        Upstream leader,
        bool leaderHasAllCommits,
        CancellationToken cancellationToken
    )
    {
        if (!UpstreamAddress.TryParse(leader.ConnUrl, out var address))
        {
            return Report(RewindOutcome.NotStarted, $"the conn_url of {leader.Name} is invalid: '{leader.ConnUrl}'");
        }

        var localFiles = context.Backups.ReadFilesBeforeRewind(context.Configuration);
        if (await PrepareDataDirectoryAsync(cancellationToken) is { } failure)
        {
            return failure;
        }

        PassFile.Write(context.Options.PassFile, address, context.Options.Rewind, context.Options.Replication);
        var preparation = new RewindPreparation(
            context,
            await context.ControlData.HasChecksumsAsync(cancellationToken)
        );
        ProcessResult result;
        try
        {
            var isRemote = leader.Remote is not null;
            if (await preparation.CheckAndPrepareAsync(address, isRemote, cancellationToken) is { } leaderFailure)
            {
                return Report(leaderFailure.Outcome, leaderFailure.Detail);
            }

            // Save the diverged WAL before pg_rewind discards it. That WAL is still complete, because any crash
            // recovery above was run without recycling segments.
            var facts = await new DivergenceInspector(context).CollectFactsAsync(leader, cancellationToken);
            if (
                await divergedWal.SaveAsync(facts, leaderHasAllCommits, cancellationToken) is
                { Succeeded: false } saveResult
            )
            {
                return Report(RewindOutcome.NotStarted, saveResult.Detail);
            }

            var shared = backlog.SaveBeforeRewind(facts, RewindRelay.IsAvailable(), cancellationToken);
            _logs.MoveAside();
            result = await _command.RunAsync(address, preparation, shared, cancellationToken);
            backlog.RestoreAfterRewind(shared);
        }
        finally
        {
            _logs.MoveBack();
            preparation.RestoreFileModes();
        }

        context.Backups.RestoreAfterRewind(localFiles);
        return await EvaluateResultAsync(result, address, cancellationToken);
    }

    private async Task<RewindResult> EvaluateResultAsync(
        ProcessResult result,
        UpstreamAddress address,
        CancellationToken cancellationToken
    )
    {
        if (result.Succeeded)
        {
            // Remove the marker first, so that a later failure does not leave the data directory marked as damaged.
            context.RewindMarker.Remove();
            if (context.Configuration.HasLogicalSlots)
            {
                new SlotFiles(context.DataDirectory).RemoveLogical();
            }

            // The server was shut down, and a rewind changes that state in the control file.
            var wasUnnecessary = PgControlFile.Read(context.DataDirectory).State != ControlState.InArchiveRecovery;
            if (!wasUnnecessary)
            {
                await MinimumRecoveryPoint.MakeReachableAsync(context, address, cancellationToken);
            }

            return Report(wasUnnecessary ? RewindOutcome.NotNeeded : RewindOutcome.Done, "");
        }

        if (ToolMessages.HasFailedToLoad(result))
        {
            context.RewindMarker.Remove();
            return Report(RewindOutcome.Unavailable, $"pg_rewind: {result.ErrorSummary}");
        }

        if (result.HasTimedOut && ToolMessages.WasKilledBeforeCopying(result.Error))
        {
            context.RewindMarker.Remove();
            return Report(
                RewindOutcome.NotStarted,
                "pg_rewind made no progress, and was killed before it changed any file"
            );
        }

        if (!ToolMessages.HasChangedNothing(result))
        {
            return Report(
                RewindOutcome.Interrupted,
                $"pg_rewind may have changed files before it failed, so the member must be reinitialized (pg_rewind: {result.ErrorSummary})"
            );
        }

        context.RewindMarker.Remove();

        // If the leader is unreachable or not a primary, that may be the cause of the failure, so let the caller retry.
        // A retry cannot help if the local control file is unreadable.
        var isLeaderReachablePrimary =
            !ToolMessages.HasFailedToConnect(result) && await IsReachablePrimaryAsync(address, cancellationToken);
        var isControlFileReadable = await context.ControlData.ReadFactsAsync(cancellationToken) is not null;
        return Report(
            isLeaderReachablePrimary || !isControlFileReadable ? RewindOutcome.Failed : RewindOutcome.NotStarted,
            $"pg_rewind: {result.ErrorSummary}"
        );
    }

    /// <summary>Returns whether pg_rewind can read the server's final LSN and timeline from the control file.</summary>
    /// <remarks>
    /// Before version 16, pg_rewind reads only the timeline of the last checkpoint. If the server switched timelines
    /// and stopped before its next checkpoint, that timeline is outdated, and pg_rewind would find nothing to do.
    /// </remarks>
    private static bool HasReliableTimeline(ControlFacts? control) =>
        control?.State switch
        {
            ControlState.ShutDown => true,
            ControlState.ShutDownInRecovery => control.MinimumRecoveryEnd.Timeline <= control.Checkpoint.Timeline,
            _ => false,
        };

    /// <summary>Returns why a rewind cannot work at all, or null.</summary>
    private async Task<RewindResult?> CheckPrerequisitesAsync(CancellationToken cancellationToken)
    {
        var tool = context.Configuration.GetToolPath("pg_rewind");
        if (!ExecutableLocator.IsExecutable(tool))
        {
            return Report(RewindOutcome.Unavailable, $"{tool} does not exist. Check postgresql.bin_dir");
        }

        var control = await context.ControlData.ReadFactsAsync(cancellationToken);
        if (control is null)
        {
            return Report(RewindOutcome.Unavailable, "the local control file cannot be read");
        }

        if (context.HasBackupLabel() && !WalEndReader.Read(context.DataDirectory, control.SystemIdentifier).Lsn.IsKnown)
        {
            return Report(
                RewindOutcome.NotPossible,
                "the data directory is a restored backup without WAL. "
                    + "Restore a backup from before the divergence, or reinitialize the member"
            );
        }

        return control.HasChecksumsOrWalLogHints
            ? null
            : Report(
                RewindOutcome.Unavailable,
                "neither wal_log_hints nor data checksums were on when this server last ran"
            );
    }

    private async Task<bool> IsReachablePrimaryAsync(UpstreamAddress leader, CancellationToken cancellationToken)
    {
        try
        {
            await using var session = await context.ConnectAsync(leader, LeaderTimeout, cancellationToken);
            return await session.QueryValueAsync(PostgresQueries.IsInRecovery) is false;
        }
        catch (Exception e) when (e is NpgsqlException or TimeoutException)
        {
            return false;
        }
    }

    private RewindResult Report(RewindOutcome outcome, string detail)
    {
        if (outcome is RewindOutcome.NotStarted)
        {
            PgLog.StepFailed(context.Log, "rewind", $"{detail}. It will be retried");
        }
        else if (outcome is not (RewindOutcome.Done or RewindOutcome.NotNeeded))
        {
            PgLog.StepFailed(context.Log, "rewind", detail);
        }

        return new RewindResult(outcome, detail);
    }
}
