using HaAgent.Core.Node;
using HaAgent.Features.Routing.EarlyTakeover;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>Probes the pooler on this host, and keeps it pointed to the leader. Not thread-safe.</summary>
/// <param name="wake">Requests a call of <see cref="UpdateAsync"/>.</param>
internal sealed class PoolerRepointer(PoolerContext context, PgBouncerOptions options, SqlAddress address, Action wake)
    : IAsyncDisposable
{
    /// <summary>How often a reload is repeated while it has no effect.</summary>
    private static readonly TimeSpan ReloadRetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>How long <c>server_login_retry</c> is suspended while the clients reconnect after a takeover.</summary>
    private static readonly TimeSpan ReconnectPeriod = TimeSpan.FromSeconds(1);

    private readonly DeposedLeaderDetector _takeovers = new();
    private readonly PgBouncerConsole _console = context.CreateConsole(address, options);

    /// <summary>The databases that a reload has moved. Any other has a fixed server.</summary>
    private readonly HashSet<string> _following = [];
    private readonly RepeatFilter _problems = new();
    private Instant _mayReloadAt;
    private bool _hasFileChanged;
    private bool _hasReloadFailed;
    private bool _mayUseFormerLeader;
    private bool _hasRestoredSettings;
    private TakeoverStage _takeover;
    private PoolerTarget? _applied;

    /// <summary>What remains to be done after an early takeover.</summary>
    private enum TakeoverStage
    {
        None,
        Disconnect,
        RetryLogins,
    }

    public PgBouncerOptions Options => options;

    /// <summary>The last leader that accepted writes. The pooler keeps its address while there is none.</summary>
    public PoolerTarget? Target { get; set; }

    /// <summary>What the last update has found; null if it has succeeded.</summary>
    public Finding? Problem { get; private set; }

    /// <summary>
    /// Completes when the pooler closes its console. Null unless the last update has left nothing to wait for or retry.
    /// </summary>
    public Task? ConsoleClosed { get; private set; }

    private OutagePause Outage => field ??= new(context, options, _console, wake);

    /// <summary>
    /// Corrects the database file and reloads the pooler if necessary, and returns the pooler's state.
    /// </summary>
    public async Task<PoolerReading> UpdateAsync(CancellationToken cancellationToken)
    {
        ConsoleClosed = null;
        var previous = Target;
        Target = context.FindTarget() ?? Target;
        _takeover = _takeovers.Observe(context.Cluster) is null ? _takeover : TakeoverStage.Disconnect;
        var isMonitoredOnly = options.DatabasesFile is null;
        using var step = Target == previous || isMonitoredOnly ? null : context.Progress?.Begin();
        try
        {
            if (_takeover == TakeoverStage.RetryLogins)
            {
                // PgBouncer counts a server login that RELOAD has interrupted as a failure.
                _takeover = TakeoverStage.None;
                await _console.RetryServerLoginsAsync(ReconnectPeriod);
            }

            // Write the file first, so that a pooler that is down starts with the right address.
            var (entries, problem) = UpdateFile();
            var databases = await _console.PollDatabasesAsync(cancellationToken);
            if (problem is null && !isMonitoredOnly && Target is { } target)
            {
                problem = (await ApplyAsync(target, entries, databases, cancellationToken))?.Text;
            }

            // A reload resumes the databases itself. This covers a server that has returned, and a pause that has
            // reached its limit.
            await Outage.ResumeIfDueAsync(cancellationToken);

            // A process that was killed, or an update that has failed, may have left server_login_retry changed.
            if (!_hasRestoredSettings || Problem is not null)
            {
                var settings = await _console.GetSettingsAsync(cancellationToken);
                await _console.RestoreSettingsAsync(settings, cancellationToken);
                _hasRestoredSettings = true;
            }

            Report(problem);
            Problem = problem is null ? null : CreateCheck().ReportNotRepointed(problem);

            // While nothing remains to be done, the service polls less often, and relies on the console to show an exit
            // of the pooler.
            var isSettled = problem is null && !Outage.IsActive;
            var hasSameLeader = previous is not null && context.FindTarget() == previous;
            ConsoleClosed = isSettled && hasSameLeader ? _console.WaitForInputAsync() : null;
            return new PoolerReading(
                IsUp: true,
                FollowsLeader: isMonitoredOnly || (problem is null && Target is not null)
            );
        }
        catch (PgBouncerException e)
        {
            Report(e.Message);
            Problem = CreateCheck().ReportFailure(e);
            return new PoolerReading(IsUp: !e.IsUnreachable, FollowsLeader: isMonitoredOnly && !e.IsUnreachable);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Outage.DisposeAsync();
        await _console.DisposeAsync();
    }

    private PoolerCheck CreateCheck() => new(context.GetListedAddress(address, options), options);

    private (IReadOnlyList<string> Entries, string? Problem) UpdateFile()
    {
        if (options.DatabasesFile is not { } path || Target is not { } target)
        {
            return ([], null);
        }

        try
        {
            var (entries, hasChanged) = new PgBouncerDatabasesFile(path, options.Databases).PointTo(target.Server);
            _hasFileChanged |= hasChanged;
            return (entries, null);
        }
        catch (PgBouncerException e)
        {
            return ([], e.Message);
        }
    }

    /// <summary>Reloads the pooler if it does not use the file's content.</summary>
    /// <returns>A message if the pooler still does not point to the target; otherwise null.</returns>
    private async Task<ErrorMessage?> ApplyAsync(
        PoolerTarget target,
        IReadOnlyList<string> entries,
        IReadOnlyList<PooledDatabase> databases,
        CancellationToken cancellationToken
    )
    {
        if (options.PausesPoolers)
        {
            await Outage.PauseIfDownAsync(target.Server, databases, cancellationToken);
        }

        // The console does not show the fallback entry, and an earlier process may have died before its reload.
        var isFallbackUnverified = _applied is null && entries.Contains(PgBouncerDatabasesFile.Fallback);
        var isOutdated = isFallbackUnverified || FindOutdatedEntry(target, entries, databases) is not null;
        if (_hasFileChanged || (isOutdated && context.Now >= _mayReloadAt))
        {
            databases = await ReloadAsync(target, entries, databases, cancellationToken);
        }

        // A reload can succeed without reading this file, and can fail after it has read it, so check its effect.
        if (FindOutdatedEntry(target, entries, databases) is { } entry)
        {
            return DescribeOutdatedEntry(entry);
        }

        _mayReloadAt = Instant.Zero;
        if (_applied != target)
        {
            _mayUseFormerLeader |= _applied is not null && _applied.Name != target.Name;
            _applied = target;
            PgBouncerLog.Repointed(context.Logger, address, target.Name, target.Server);
        }

        if (_mayUseFormerLeader)
        {
            await DisconnectFromFormerLeaderAsync(target, databases, cancellationToken);
            _mayUseFormerLeader = false;
            if (_takeover == TakeoverStage.Disconnect)
            {
                _takeover = TakeoverStage.RetryLogins;
                wake();
            }
        }

        return null;
    }

    /// <summary>Reloads the pooler, and returns its databases as they are afterward.</summary>
    private async Task<IReadOnlyList<PooledDatabase>> ReloadAsync(
        PoolerTarget target,
        IReadOnlyList<string> entries,
        IReadOnlyList<PooledDatabase> databases,
        CancellationToken cancellationToken
    )
    {
        // The databases must be resumed together with the reload; see PgBouncerConsole.ReloadAsync.
        var resumed = await FindPausedByFormerLeaderAsync(target, databases, cancellationToken);
        var afterOutage = Outage.DueDatabases;
        _hasReloadFailed = !await _console.ReloadAsync(resumed.Union(afterOutage), cancellationToken);
        if (afterOutage is not [])
        {
            await Outage.FinishAsync();
        }

        _hasFileChanged = false;
        _mayReloadAt = context.Now + ReloadRetryInterval;

        // A database from the fallback entry has no name in the file. Only its move shows that it follows the leader.
        var before = databases.Select(database => (database.Name, database.Server));
        databases = await _console.GetDatabasesAsync(cancellationToken);
        var moved = databases.ExceptBy(before, database => (database.Name, database.Server));
        _following.UnionWith(entries.Concat(moved.Select(database => database.Name)));
        if (_hasReloadFailed && FindOutdatedEntry(target, entries, databases) is null)
        {
            PgBouncerLog.ReloadFailed(context.Logger, address);
        }

        return databases;
    }

    /// <summary>
    /// Returns the databases that a former leader has paused in this pooler, and that a reload will point to the
    /// target. The target cannot have paused them again, because it pauses only databases that point to it.
    /// </summary>
    private async Task<IEnumerable<string>> FindPausedByFormerLeaderAsync(
        PoolerTarget target,
        IReadOnlyList<PooledDatabase> databases,
        CancellationToken cancellationToken
    )
    {
        if (context.Cluster?.PoolerPause is not { } pause || pause.Leader == target.Name)
        {
            return [];
        }

        var isLocal = await Task.WhenAll(pause.Poolers.Select(pooler => IsLocalAsync(pooler, cancellationToken)));
        var outdated = databases.Where(database => database.Server != target.Server).Select(database => database.Name);

        // If the entry is not certain, for example behind NAT, PoolerResumer resumes the databases after the reload.
        return pause.Poolers.Where((_, index) => isLocal[index]).ToList() is [var entry]
            ? entry.Databases.Intersect(outdated)
            : [];
    }

    private async Task<bool> IsLocalAsync(PausedPooler pooler, CancellationToken cancellationToken) =>
        SqlAddress.Parse(pooler.Address) is { } listed
        && listed.Port == address.Port
        && (await HostAddresses.ResolveAsync(listed.Host, cancellationToken)).Any(HostAddresses.IsLocalAddress);

    /// <summary>
    /// A server that was stopped has closed its connections. Connections that are still in use lead to a lost or frozen
    /// host, and would fill the pool until TCP times out.
    /// </summary>
    private async Task DisconnectFromFormerLeaderAsync(
        PoolerTarget target,
        IReadOnlyList<PooledDatabase> databases,
        CancellationToken cancellationToken
    )
    {
        var following = databases
            .Where(database => database.Server == target.Server && !database.IsPaused)
            .Select(database => database.Name)
            .Where(_following.Contains);
        foreach (var name in following.Intersect(await _console.GetObsoleteDatabasesAsync(cancellationToken)))
        {
            if (await _console.TryDisconnectObsoleteAsync(name, cancellationToken))
            {
                PgBouncerLog.DisconnectedObsolete(context.Logger, name);
            }
            else
            {
                PgBouncerLog.KeepsConnections(context.Logger, name);
            }
        }
    }

    private string? FindOutdatedEntry(
        PoolerTarget target,
        IReadOnlyList<string> entries,
        IReadOnlyList<PooledDatabase> databases
    )
    {
        var current = databases
            .Where(database => database.Server == target.Server)
            .Select(database => database.Name)
            .ToList();

        // Only the databases that are in use show whether a failed reload has loaded the fallback entry. One that
        // points elsewhere may have a fixed server, unless it has followed the leader before or no other one does.
        var others = databases.Select(database => database.Name).Except(current);
        var isFallbackOutdated = _hasReloadFailed && others.Any(name => current is [] || _following.Contains(name));
        return entries
            .Except(current)
            .FirstOrDefault(name => name != PgBouncerDatabasesFile.Fallback || isFallbackOutdated);
    }

    private string DescribeOutdatedEntry(string entry) =>
        _hasReloadFailed
            ? $"PgBouncer at {address} may not have loaded the database {entry}, because its reload has failed. "
                + "Correct the error that PgBouncer's log names"
            : $"PgBouncer at {address} has not loaded the database {entry} from {options.DatabasesFile}. "
                + "Check that pgbouncer.ini includes this file, and has no later entry with that name";

    private void Report(string? problem)
    {
        if (problem is null && _problems.Forget())
        {
            PgBouncerLog.Recovered(context.Logger, address);
        }
        else if (_problems.IsNew(problem))
        {
            PgBouncerLog.Problem(context.Logger, problem);
        }
    }
}
