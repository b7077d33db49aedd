using System.Net.Sockets;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Logins;
using HaAgent.Platform.Processes;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Server.Control;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>
/// Queries the local server's status (<see cref="PostgresQueries.Probe"/>) on a dedicated, persistent connection. The
/// caller must not run two probes concurrently.
/// </summary>
/// <remarks>
/// A probe returns by its deadline even if the server hangs. A connection whose query misses the deadline is abandoned
/// and closed in the background. An unfinished login is kept for the next probe: it may be waiting for a lock, and
/// would occupy a connection even if it were abandoned. If all ordinary connections are in use, or a system catalog is
/// locked, the probe uses a replication connection.
/// </remarks>
internal sealed class PostgresProbe(
    PostgresConnections connections,
    LoginFailureReporter loginFailures,
    ReplicaTimelineTracker timelines,
    TimeProvider clock
) : IAsyncDisposable
{
    private const string ApplicationName = PostgresConnections.ProbeApplicationName;
    private const int StatementTimeoutMs = 2000;

    private Session? _session;

    /// <summary>The server process that has rejected a login since the last successful probe, or null.</summary>
    private object? _rejectingProcess;

    /// <summary>
    /// Whether the last login failed without an SQL error, as it does if no process or file descriptor is left.
    /// </summary>
    public bool HasFailedToConnect { get; private set; }

    /// <summary>Probes the server. A session that the server has closed since the last probe is replaced.</summary>
    /// <param name="pidFile">The PID file, which contains the server's address.</param>
    /// <param name="process">
    /// Identifies the server process. If it differs from that of the previous call, the probe reconnects.
    /// </param>
    /// <returns>The reading and <c>server_version_num</c>. The version is 0 if the query failed.</returns>
    public async Task<(SqlReading Reading, int Version)> ProbeAsync(
        PostmasterPidFile? pidFile,
        object process,
        Instant deadline
    )
    {
        var wasConnected = _session is { Command: not null };
        var result = await ProbeOnceAsync(pidFile, process, deadline);
        var hasLostSession = wasConnected && _session is null && result.Reading is SqlReading.Unknown;
        return hasLostSession && Instant.Now(clock) < deadline
            ? await ProbeOnceAsync(pidFile, process, deadline)
            : result;
    }

    public ValueTask DisposeAsync()
    {
        Abandon();
        return ValueTask.CompletedTask;
    }

    private async Task<(SqlReading Reading, int Version)> ProbeOnceAsync(
        PostmasterPidFile? pidFile,
        object process,
        Instant deadline
    )
    {
        var queriedAt = Instant.Now(clock);
        var remaining = deadline - queriedAt;
        if (remaining <= TimeSpan.Zero)
        {
            return (new SqlReading.Unknown("the deadline passed before the probe could start"), 0);
        }

        // Reconnect if the server process has changed, or if the login has failed since the last probe. Also reconnect
        // if the session was opened before the PID file was read, because such a session lacks the options that depend
        // on the server version.
        var session = _session is { Login.IsFaulted: false } open && open.Process.Equals(process) ? open : null;
        if (session is null || (pidFile is not null && !session.WasOpenedWithPidFile))
        {
            Abandon();
            session = new Session(process, connections.CreateProbeSource(pidFile, ApplicationName, StatementTimeoutMs))
            {
                WasOpenedWithPidFile = pidFile is not null,
            };
            _session = session;
        }

        await TaskWait.WaitForAnyAsync(clock, remaining, CancellationToken.None, session.Login);
        HasFailedToConnect = session.Login.Exception?.InnerException is not (null or PostgresException);
        remaining = deadline - Instant.Now(clock);
        if (!session.Login.IsCompleted || remaining <= TimeSpan.Zero)
        {
            return (new SqlReading.Unknown("the login timed out"), 0);
        }

        using var timeout = new CancellationTokenSource(remaining, clock);
        var probeTask = ProbeAsync(session, pidFile, queriedAt, remaining, timeout.Token);
        try
        {
            // The cancellation token is not enough to meet the deadline, because a canceled call may itself wait for a
            // hung server.
            return await probeTask.WaitAsync(remaining, clock);
        }
        catch (TimeoutException)
        {
            Abandon(session, probeTask);
            return (new SqlReading.Unknown($"the probe timed out after {remaining.TotalSeconds:0.0} s"), 0);
        }
    }

    private async Task<(SqlReading Reading, int Version)> ProbeAsync(
        Session session,
        PostmasterPidFile? pidFile,
        Instant queriedAt,
        TimeSpan remaining,
        CancellationToken timeout
    )
    {
        try
        {
            var rows = await QueryAsync(session, pidFile, remaining, timeout);
            loginFailures.ReportSuccess();
            _rejectingProcess = null;
            var (reading, version, hasReceiver) = ProbeRow.Read(rows[0], queriedAt);
            var tracked = timelines.Track(reading);
            if (!hasReceiver)
            {
                tracked = await timelines.AddReplayTimelineAsync(tracked, pidFile, queriedAt + remaining, timeout);
            }

            return (tracked, version);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.CannotConnectNow)
        {
            Abandon(session);
            return (new SqlReading.Rejecting(queriedAt), 0);
        }
        catch (PostgresException e) when (e.SqlState == PostgresErrorCodes.QueryCanceled)
        {
            // The statement timed out, but the connection is still usable.
            return (new SqlReading.Unknown(e.MessageText), 0);
        }
        catch (PostgresException e) when (LoginFailureReporter.IsLoginFailure(e))
        {
            Abandon(session);

            // Npgsql answers "the database system is starting up" with a second attempt without TLS. If the server has
            // become ready in between, hostssl rules reject that attempt. Only a repeated rejection shows a fault.
            if (session.Process.Equals(_rejectingProcess))
            {
                loginFailures.ReportFailure(e);
            }

            _rejectingProcess = session.Process;
            return (new SqlReading.Unknown(SqlErrors.Describe(e)), 0);
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            Abandon(session);
            return (new SqlReading.Unknown("the probe timed out"), 0);
        }
        catch (Exception e) when (e is NpgsqlException or IOException or SocketException or InvalidOperationException)
        {
            // A broken or abandoned connection can cause several kinds of exceptions.
            Abandon(session);
            return (new SqlReading.Unknown(SqlErrors.Describe(e)), 0);
        }
    }

    private async Task<List<object?[]>> QueryAsync(
        Session session,
        PostmasterPidFile? pidFile,
        TimeSpan remaining,
        CancellationToken timeout
    )
    {
        try
        {
            session.Command ??= await session.PrepareAsync(timeout);
            return await SqlSession.ReadRowsAsync(session.Command, timeout);
        }
        catch (PostgresException e)
            when (e.SqlState is PostgresErrorCodes.TooManyConnections or PostgresErrorCodes.LockNotAvailable)
        {
            // The replication connection is not kept open, because a replica may need its WAL sender. The next probe
            // tries an ordinary connection again.
            Abandon(session);
            var source = connections.GetProbeWalSenderSource(pidFile, ApplicationName, StatementTimeoutMs);
            await using var walSender = await SqlSession.OpenAsync(source, clock, remaining, timeout);
            var isLocked = e.SqlState == PostgresErrorCodes.LockNotAvailable;
            return await walSender.QueryAsync(
                isLocked ? PostgresQueries.ProbeWithoutSubscriptions : PostgresQueries.Probe
            );
        }
    }

    private void Abandon() => Abandon(_session);

    /// <summary>
    /// Discards the session and closes it in the background. Does nothing if the session is no longer the current one.
    /// </summary>
    /// <param name="pending">The call that may still be running on the session, or null.</param>
    private void Abandon(Session? session, Task? pending = null)
    {
        if (session is not null && Interlocked.CompareExchange(ref _session, null, session) == session)
        {
            session.CloseInBackground(pending ?? Task.CompletedTask);
        }
    }

    private sealed class Session(object process, LoginSource source)
    {
        public Task<NpgsqlConnection> Login { get; } = SqlSession.LogInAsync(source, CancellationToken.None);

        public object Process { get; } = process;

        public bool WasOpenedWithPidFile { get; init; }

        public NpgsqlCommand? Command { get; set; }

        public async Task<NpgsqlCommand> PrepareAsync(CancellationToken timeout)
        {
            var command = new NpgsqlCommand(PostgresQueries.Probe, await Login);
            await command.PrepareAsync(timeout);
            return command;
        }

        /// <summary>
        /// Closes the connection in the background and ignores errors, because closing sends a message to a server that
        /// may hang.
        /// </summary>
        /// <remarks>
        /// The pending call must finish first. If the connection is closed while Npgsql cancels a call, Npgsql throws
        /// on a timer thread, which terminates the process.
        /// </remarks>
        public void CloseInBackground(Task pending) =>
            _ = Task.Run(async () =>
                {
                    try
                    {
                        await using (source)
                        {
                            await pending;
                            await (await Login).DisposeAsync();
                        }
                    }
                    catch (Exception e)
                        when (e is NpgsqlException or IOException or InvalidOperationException or SocketException) { }
                })
                .Observe("closing a connection");
    }
}
