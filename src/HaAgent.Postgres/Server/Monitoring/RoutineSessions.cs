using System.Collections.Concurrent;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Connections.Sql;
using Npgsql;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Keeps one local session for each database, so that periodic work needs no login. Thread-safe.</summary>
internal sealed class RoutineSessions(ServerClient context) : IDisposable
{
    /// <summary>Logical slots in many databases must not use up the server's connections.</summary>
    private const int MaxSlotDatabases = 4;

    /// <summary>The key of the session for work that needs no particular database.</summary>
    private const string DefaultKey = "";

    /// <summary>The server must end a slow query itself, or its backend would outlive the session.</summary>
    private const string InspectionSettings = """
        SELECT set_config('lock_timeout', '100ms', false), set_config('statement_timeout', '2s', false),
               set_config('log_statement', 'none', false), set_config('log_min_duration_statement', '-1', false)
        """;

    private static readonly TimeSpan InspectionTimeout = TimeSpan.FromSeconds(6);

    /// <summary>How long work waits for the default session before it opens a second one.</summary>
    private static readonly TimeSpan BusySessionTimeout = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<string, SqlSession> _idle = new();
    private readonly SemaphoreSlim _inspection = new(1);
    private Task _lastDefaultWork = Task.CompletedTask;

    /// <summary>Runs the queries of a check, which then neither wait for locks nor appear in the log.</summary>
    /// <remarks>Checks run one at a time, so that slow checks do not open further sessions.</remarks>
    public async Task<T> InspectAsync<T>(Func<SqlSession, Task<T>> inspect)
    {
        await _inspection.WaitAsync();
        try
        {
            return await RunAsync(InspectWithSettingsAsync, InspectionTimeout, CancellationToken.None);
        }
        finally
        {
            _inspection.Release();
        }

        async Task<T> InspectWithSettingsAsync(SqlSession session)
        {
            await session.ExecuteAsync(InspectionSettings);
            var result = await inspect(session);
            await session.ExecuteAsync("RESET ALL");
            return result;
        }
    }

    /// <summary>Runs the work in a session of the superuser on the local server.</summary>
    public async Task<T> RunAsync<T>(
        Func<SqlSession, Task<T>> work,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        string? database = null
    )
    {
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            if (database is null)
            {
                // Tasks with the same period can overlap in every round, and one of them would log in each time.
                await Interlocked
                    .Exchange(ref _lastDefaultWork, finished.Task)
                    .WaitAsync(BusySessionTimeout, context.Clock, cancellationToken)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            return await RunInSessionAsync(work, timeout, database, cancellationToken);
        }
        finally
        {
            finished.SetResult();
        }
    }

    /// <summary>Closes the sessions that would block <c>DROP DATABASE</c> on a primary.</summary>
    public void LeaveSlotDatabases() => Close(_idle.Keys.Except([DefaultKey]));

    public void Dispose()
    {
        Close(_idle.Keys);
        _inspection.Dispose();
    }

    private async Task<T> RunInSessionAsync<T>(
        Func<SqlSession, Task<T>> work,
        TimeSpan timeout,
        string? database,
        CancellationToken cancellationToken
    )
    {
        _idle.TryRemove(database ?? DefaultKey, out var session);
        var isKept = false;
        try
        {
            session?.SetDeadline(context.Clock, timeout, cancellationToken);
            if (session is not null && !await IsAliveAsync(session))
            {
                await session.DisposeAsync();
                session = null;
            }

            session ??= await context.ConnectAsync(
                timeout,
                cancellationToken,
                database,
                PostgresConnections.RoutineApplicationName
            );
            var result = await work(session);

            // A replica may need the WAL sender.
            isKept = !session.IsWalSender && MayKeep(database) && _idle.TryAdd(database ?? DefaultKey, session);
            return result;
        }
        finally
        {
            if (session is not null && !isKept)
            {
                await session.DisposeAsync();
            }
        }
    }

    private bool MayKeep(string? database) =>
        database is null
        || (
            context.Readings.Latest.InRecovery == true && _idle.Keys.Count(key => key != DefaultKey) < MaxSlotDatabases
        );

    private static async Task<bool> IsAliveAsync(SqlSession session)
    {
        try
        {
            await session.ExecuteAsync("SELECT");
            return true;
        }
        catch (NpgsqlException)
        {
            return false;
        }
    }

    private void Close(IEnumerable<string> keys)
    {
        foreach (var key in keys)
        {
            if (_idle.TryRemove(key, out var session))
            {
                _ = session.DisposeAsync().AsTask().Observe("closing a connection", context.Log);
            }
        }
    }
}
