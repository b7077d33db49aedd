using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>
/// Resumes the poolers that this agent has paused, and those whose pause another agent has not finished. Thread-safe.
/// </summary>
/// <remarks>
/// Each pooler has its own task, so that a hung pooler delays no other. A pause in PgBouncer has no timeout and
/// outlives the connection that requested it. So the leader records it in the DCS, and every process that sees the
/// record resumes the poolers.
/// </remarks>
internal sealed class PoolerResumer(PoolerContext context, CancellationToken stopping)
{
    /// <summary>How long the agent that paused the poolers has to resume them after a new leader serves.</summary>
    private static readonly TimeSpan TakeoverDelay = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan OwnPollInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan OtherPollInterval = TimeSpan.FromMilliseconds(25);
    private static readonly TimeSpan FailedPollBackoff = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly PoolerPauseKey _key = new(context);
    private readonly string _ownIdPrefix = $"{Guid.NewGuid():N}-";
    private readonly Lock _lock = new();
    private long _lastPauseNumber;
    private string? _lastObservedId;
    private volatile bool _isOutOfTime;
    private volatile Task _ownPause = Task.CompletedTask;

    /// <summary>Completes when this agent's last pause is finished, or only unreachable poolers remain.</summary>
    public Task OwnPause => _ownPause;

    public string CreatePauseId() => $"{_ownIdPrefix}{Interlocked.Increment(ref _lastPauseNumber)}";

    /// <summary>Stops waiting for a writable primary, because this process is about to exit.</summary>
    public void StopWaiting() => _isOutOfTime = true;

    /// <summary>Starts to finish a pause of this agent.</summary>
    /// <param name="jobRunningAt">An instant at which the job that stops the primary was running.</param>
    /// <param name="startedAt">An instant before the key was written.</param>
    public void FinishOwn(PoolerPause pause, Instant jobRunningAt, Instant startedAt, PgBouncerOptions options) =>
        _ownPause = Finish(new Attempt(pause, options, startedAt, jobRunningAt, IsOwn: true));

    /// <summary>Starts to supervise the pause in the DCS, if it is new and another process has written it.</summary>
    public void Observe(PgBouncerOptions options)
    {
        lock (_lock)
        {
            if (context.Cluster?.PoolerPause is not { } pause)
            {
                return;
            }

            var isOwn = pause.Id.StartsWith(_ownIdPrefix, StringComparison.Ordinal);
            if (isOwn || pause.Id == _lastObservedId)
            {
                return;
            }

            // The wall clocks of two hosts are not comparable, but this member's previous agent had the same clock.
            _lastObservedId = pause.Id;
            var age = IsFromThisMember(pause) ? context.Clock.GetUtcNow() - pause.StartedAt : TimeSpan.Zero;
            var startedAt = context.Now - TimeSpan.FromTicks(Math.Clamp(age.Ticks, 0, pause.Limit.Ticks));
            _ = Finish(new Attempt(pause, options, startedAt, context.Now, IsOwn: false));
        }
    }

    private bool IsFromThisMember(PoolerPause pause) => pause.Leader == context.Statuses.Latest?.Name;

    private Task Finish(Attempt attempt) =>
        Task.WhenAll(
            attempt.Pause.Poolers.Select(pooler =>
                Task.Run(() => FinishAsync(attempt, pooler)).Observe("resuming PgBouncer", context.Logger)
            )
        );

    /// <summary>Waits until one pooler may be resumed, resumes it, and removes it from the key.</summary>
    private async Task FinishAsync(Attempt attempt, PausedPooler pooler)
    {
        if (SqlAddress.Parse(pooler.Address) is not { } listed)
        {
            // No process can resume an invalid address, so its entry would stay forever.
            await _key.RemoveAsync(attempt.Pause, pooler, stopping);
            return;
        }

        if (await FindTrustedAddressAsync(attempt, listed) is not { } address)
        {
            // The entry stays in the key, because another process may have this pooler in its settings.
            PgBouncerLog.NotConfigured(context.Logger, listed);
            return;
        }

        using var step = context.Progress?.Begin();
        await using var console = context.CreateConsole(address, attempt.Options);
        if (attempt.IsOwn)
        {
            // Log in while the leader changes, so that the clients do not wait for the login too.
            await GetDatabasesOrNoneAsync(console);
        }

        var isReady = await WaitUntilReadyAsync(attempt, pooler, console);

        // If another process has finished this pause, the databases may since have been paused again for another
        // reason.
        if (IsFinishedInCache(attempt, pooler) || !await _key.MayListAsync(attempt.Pause, pooler, stopping))
        {
            return;
        }

        if (!isReady)
        {
            PgBouncerLog.PauseExpired(context.Logger, pooler.Address);
        }

        var problem = await ResumeAsync(attempt, pooler, console);
        if (problem is not null)
        {
            PgBouncerLog.NotResumed(context.Logger, problem.Text);
        }

        // Retry in a separate task, so that an exiting agent does not wait for an unreachable pooler.
        if (problem is not null || !await TryRemoveAsync(attempt, pooler))
        {
            _ = Task.Run(() => RetryAsync(attempt, pooler, address, isResumed: problem is null))
                .Observe("resuming PgBouncer", context.Logger);
        }
    }

    /// <summary>Returns the address to log in to, or null if the local settings do not cover the pooler.</summary>
    /// <remarks>Any client that can write the key could otherwise obtain the password of the admin console.</remarks>
    private async Task<SqlAddress?> FindTrustedAddressAsync(Attempt attempt, SqlAddress listed)
    {
        // A follower does not know whether the members list their poolers, so it must not rely on the member keys.
        var cluster = (context.IsFollower ? null : context.Cluster) ?? ClusterState.Empty;
        if (attempt.IsOwn || PoolerPauser.GetAddresses(attempt.Options, cluster).Contains(listed))
        {
            return listed;
        }

        if (attempt.Options.Poolers is [_, ..] || listed.Port != attempt.Options.Address?.Port)
        {
            return null;
        }

        // The entry may be this host's pooler. Use the resolved address, because a second lookup could differ.
        var addresses = await HostAddresses.ResolveAsync(listed.Host, stopping);
        return addresses.FirstOrDefault(HostAddresses.IsLocalAddress) is { } local
            ? listed with
            {
                Host = local.ToString(),
            }
            : null;
    }

    /// <summary>Waits until the pooler points to a writable primary, or until there is no reason to wait.</summary>
    /// <returns>True if the pooler points to a writable primary.</returns>
    private async Task<bool> WaitUntilReadyAsync(Attempt attempt, PausedPooler pooler, PgBouncerConsole console)
    {
        var delay = attempt.IsOwn || IsFromThisMember(attempt.Pause) ? TimeSpan.Zero : TakeoverDelay;
        Instant? dueAt = null;
        while (context.Now < attempt.StartedAt + attempt.Pause.Limit && !_isOutOfTime)
        {
            if (IsFinishedInCache(attempt, pooler))
            {
                return false;
            }

            var target = FindTarget(attempt);
            dueAt = target is null ? null : dueAt ?? context.Now + delay;

            // Only the agent that has paused the pooler polls quickly, and only while the pooler can be expected to
            // follow soon.
            var isSlow = !attempt.IsOwn || context.Now > dueAt + TakeoverDelay;
            if (target is not null && context.Now >= dueAt && await PointsToAsync(target, pooler, console))
            {
                return true;
            }

            await Task.Delay(isSlow ? OtherPollInterval : OwnPollInterval, context.Clock, stopping);
        }

        return false;
    }

    /// <summary>Returns the leader if it serves clients after the shutdown for which the poolers were paused.</summary>
    private PoolerTarget? FindTarget(Attempt attempt)
    {
        // Read the status first. The target may otherwise come from a status from before the shutdown.
        var status = context.Statuses.Latest;
        var target = context.FindTarget();
        if (target?.Name != attempt.Pause.Leader)
        {
            return target;
        }

        // Only the member's own agent knows whether its primary is still about to stop.
        var hasJobEnded = status is { Job: null, HasProcedure: false } && status.PublishedAt > attempt.JobRunningAt;
        return hasJobEnded && IsFromThisMember(attempt.Pause) && PoolerContext.IsServing(status!) ? target : null;
    }

    /// <summary>
    /// One database is sufficient, because a reload changes all entries that follow the leader at once.
    /// </summary>
    private async Task<bool> PointsToAsync(PoolerTarget target, PausedPooler pooler, PgBouncerConsole console) =>
        (await GetDatabasesOrNoneAsync(console)).Any(database =>
            database.Server == target.Server && pooler.Databases.Contains(database.Name)
        );

    private async Task<IReadOnlyList<PooledDatabase>> GetDatabasesOrNoneAsync(PgBouncerConsole console)
    {
        try
        {
            return await console.GetDatabasesAsync(stopping);
        }
        catch (PgBouncerException)
        {
            // Do not repeat a failing login at the rate of the polls.
            await Task.Delay(FailedPollBackoff, context.Clock, stopping);
            return [];
        }
    }

    /// <summary>The cache may not show this agent's own write yet, so it proves nothing about an own pause.</summary>
    private bool IsFinishedInCache(Attempt attempt, PausedPooler pooler) =>
        !attempt.IsOwn && context.Cluster is { } cluster && !PoolerPauseKey.Lists(cluster, attempt.Pause, pooler);

    /// <returns>The error message, or null if all databases have been resumed.</returns>
    private async Task<ErrorMessage?> ResumeAsync(Attempt attempt, PausedPooler pooler, PgBouncerConsole console)
    {
        try
        {
            await console.ResumeAsync(pooler.Databases, stopping);
            var seconds = (context.Now - attempt.StartedAt).TotalSeconds;
            PgBouncerLog.Resumed(context.Logger, pooler.Address, attempt.Pause.Leader, seconds);
            return null;
        }
        catch (PgBouncerException e)
        {
            return e.Message;
        }
    }

    /// <summary>A process with read-only access to the DCS leaves the removal to the agents.</summary>
    private async Task<bool> TryRemoveAsync(Attempt attempt, PausedPooler pooler) =>
        await _key.RemoveAsync(attempt.Pause, pooler, stopping) is WriteOutcome.Written or WriteOutcome.Denied;

    /// <summary>Repeats the remaining steps until they succeed here or in another process.</summary>
    private async Task RetryAsync(Attempt attempt, PausedPooler pooler, SqlAddress address, bool isResumed)
    {
        await using var console = context.CreateConsole(address, attempt.Options);
        do
        {
            await Task.Delay(RetryInterval, context.Clock, stopping);

            // The cache has had time to show the key, even if this agent has written it.
            if (context.Cluster is { } cluster && !PoolerPauseKey.Lists(cluster, attempt.Pause, pooler))
            {
                return;
            }

            isResumed = isResumed || await ResumeAsync(attempt, pooler, console) is null;
        } while (!isResumed || !await TryRemoveAsync(attempt, pooler));
    }

    /// <summary>The work of this process on one pause.</summary>
    /// <param name="JobRunningAt">A status of the pausing member counts only if it is from after this instant.</param>
    /// <param name="IsOwn">Whether this process has written the key.</param>
    private sealed record Attempt(
        PoolerPause Pause,
        PgBouncerOptions Options,
        Instant StartedAt,
        Instant JobRunningAt,
        bool IsOwn
    );
}
