using HaAgent.Features.Health.Scheduling;
using HaAgent.Hosting.Options;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Lists the backup repository once for all checks of a round. Thread-safe.</summary>
internal sealed class SharedListing(ServerClient postgres, TimeProvider clock)
{
    /// <summary>A longer listing leaves its checks too little of their 7 s, so their next run uses it.</summary>
    private static readonly TimeSpan SlowDuration = TimeSpan.FromSeconds(5);

    /// <summary>How long a slow listing is used after its end. A failed check runs again after 30 s.</summary>
    private static readonly TimeSpan SlowValidity = TimeSpan.FromMinutes(1);

    private readonly Lock _lock = new();
    private Listing? _last;

    public BackupTool CreateTool(CheckContext check) =>
        new(postgres, check.Options.Local.Root) { Records = check.Status.LastCluster?.Operations };

    /// <summary>Returns the backups, the oldest first, and how long before this round the listing began.</summary>
    /// <exception cref="StepFailedException">The repository cannot be listed.</exception>
    public async Task<(BackupInfo[] Backups, TimeSpan Age)> GetAsync(CheckContext check)
    {
        Listing listing;
        lock (_lock)
        {
            if (_last is null || !IsUsable(_last, check))
            {
                var startedAt = Instant.Now(clock);
                _last = new(check.Options, startedAt, ListAsync(CreateTool(check)));
            }

            listing = _last;
        }

        var (backups, _) = await listing.Run;
        return (await backups, check.StartedAt - Instant.Min(listing.StartedAt, check.StartedAt));
    }

    private bool IsUsable(Listing listing, CheckContext check)
    {
        if (!ReferenceEquals(listing.Options, check.Options))
        {
            return false;
        }

        if (listing.StartedAt >= check.StartedAt || !listing.Run.IsCompleted)
        {
            return true;
        }

        // An operator who asks may just have repaired the cause of a failure.
        var (backups, endedAt) = listing.Run.Result;
        var isSlowAndRecent = endedAt - listing.StartedAt > SlowDuration && Instant.Now(clock) < endedAt + SlowValidity;
        return isSlowAndRecent && !(check.IsRequested && backups.IsFaulted);
    }

    private async Task<Outcome> ListAsync(BackupTool tool)
    {
        var backups = tool.ListAsync(CancellationToken.None);
        await ((Task)backups).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return new(backups, Instant.Now(clock));
    }

    private sealed record Listing(AgentOptions Options, Instant StartedAt, Task<Outcome> Run);

    private sealed record Outcome(Task<BackupInfo[]> Backups, Instant EndedAt);
}
