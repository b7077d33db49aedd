using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>The agent's jobs that prepare and run pg_rewind.</summary>
internal sealed class SimRewindJobs(
    SimAdapterContext context,
    SimReadingCache cache,
    SimSqlRunner sql,
    SimDataDirectoryJobs directoryJobs,
    SimTimelineReader timelines
)
{
    private static readonly TimeSpan LeaderCheckTimeout = TimeSpan.FromSeconds(5);

    private SimDirectory Directory => context.Server.Directory;

    /// <summary>Runs single-user crash recovery if pg_rewind needs it.</summary>
    /// <returns>The failure that prevents a rewind, or null if the directory is ready.</returns>
    public async Task<RewindResult?> PrepareRewindAsync(CancellationToken cancellationToken)
    {
        await context.SwitchToThreadPoolAsync().ConfigureAwait(false);
        if (context.Process is not ServerProcess.None)
        {
            return new(RewindOutcome.NotStarted, "the server is running");
        }

        if (await timelines.ReadControlAsync().ConfigureAwait(false) is not { } control)
        {
            return new(RewindOutcome.Unavailable, "the local control file cannot be read");
        }

        if (Directory.IsPartiallyRewound)
        {
            return new(RewindOutcome.Failed, "an earlier rewind was interrupted");
        }

        if (!HasReliableTimeline(control))
        {
            // Ignore a failure here, because pg_rewind will report it.
            await directoryJobs
                .RunToolAsync(onExit => SimPgRewind.RunSingleUserRecovery(context.Server, onExit), cancellationToken)
                .ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Saves the unarchived WAL before a repair.</summary>
    public ErrorMessage? SaveUnarchivedWal()
    {
        var obstacle = context.Server.WalVolume.TrySave() ? null : "the unarchived WAL cannot be saved";
        cache.Publish(cache.Latest with { WalSaveObstacle = obstacle });
        return obstacle;
    }

    public async Task<RewindResult> RewindAsync(Upstream leader, CancellationToken cancellationToken)
    {
        if (await PrepareRewindAsync(cancellationToken).ConfigureAwait(false) is { } failure)
        {
            return failure;
        }

        if (SaveUnarchivedWal() is { } problem)
        {
            return new(RewindOutcome.NotStarted, problem.Text);
        }

        var errorMessage = await directoryJobs
            .RunToolAsync(onExit => SimPgRewind.Rewind(context.Server, leader.ConnUrl, onExit), cancellationToken)
            .ConfigureAwait(false);
        if (errorMessage is null || errorMessage.Text == SimPgRewind.NotNeeded)
        {
            return new(errorMessage is null ? RewindOutcome.Done : RewindOutcome.NotNeeded, "");
        }

        if (Directory.IsPartiallyRewound)
        {
            return new(RewindOutcome.Interrupted, $"pg_rewind: {errorMessage}");
        }

        // If the query fails, the leader does not count as a primary, whatever the error is.
        var isLeaderPrimary = false;
        await sql.RunRemoteAsync(
                leader.ConnUrl,
                LeaderCheckTimeout,
                instance => isLeaderPrimary = !instance.IsInRecovery,
                cancellationToken
            )
            .ConfigureAwait(false);
        var isControlFileReadable = await timelines.ReadControlAsync().ConfigureAwait(false) is not null;
        return new(
            isLeaderPrimary || !isControlFileReadable ? RewindOutcome.Failed : RewindOutcome.NotStarted,
            $"pg_rewind: {errorMessage}"
        );
    }

    private static bool HasReliableTimeline(ControlFacts control) =>
        control.State switch
        {
            ControlState.ShutDown => true,
            ControlState.ShutDownInRecovery => control.MinimumRecoveryEnd.Timeline <= control.Checkpoint.Timeline,
            _ => false,
        };
}
