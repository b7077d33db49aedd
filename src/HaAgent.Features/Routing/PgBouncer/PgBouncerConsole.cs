using System.Globalization;
using HaAgent.Model.Values;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Sql;

namespace HaAgent.Features.Routing.PgBouncer;

/// <summary>A client of one PgBouncer's admin console. It connects on first use, and again after a failure.</summary>
/// <remarks>
/// Every method throws <see cref="PgBouncerException"/> if the pooler rejects a command or does not respond within two
/// seconds. The class is not thread-safe. See "Admin console" in pgbouncer(1).
/// </remarks>
public sealed class PgBouncerConsole(SqlAddress address, UserCredentials user, TimeProvider clock) : IAsyncDisposable
{
    private const string LoginRetry = "server_login_retry";

    /// <summary>
    /// The temporary value of <see cref="LoginRetry"/>, in seconds. It works like 0, but no operator would configure
    /// it, so an agent that finds it knows that it has to be restored.
    /// </summary>
    private const string ShortLoginRetry = "0.001";

    private static readonly string[] HarmlessResumeErrors = ["not paused", "no such database"];
    private static readonly string[] ServerCountColumns = ["sv_active", "sv_idle", "sv_used", "sv_tested"];

    private static readonly Version FirstWithShowState = new(1, 19);

    private readonly ConsoleConnection _connection = new(address, user, clock);

    /// <summary>
    /// What a PgBouncer before 1.19 has last reported. A paused one is asked again until it has been resumed.
    /// </summary>
    private bool _wasPaused;

    public SqlAddress Address => address;

    /// <inheritdoc cref="ConsoleConnection.IsConnected"/>
    public bool IsConnected => _connection.IsConnected;

    /// <inheritdoc cref="ConsoleConnection.ReconnectAsync"/>
    public Task ReconnectAsync(CancellationToken cancellationToken) => _connection.ReconnectAsync(cancellationToken);

    /// <inheritdoc cref="ConsoleConnection.WaitForInputAsync"/>
    public Task WaitForInputAsync() => _connection.WaitForInputAsync();

    /// <summary>Returns the databases, except the admin console itself.</summary>
    public async Task<IReadOnlyList<PooledDatabase>> GetDatabasesAsync(CancellationToken cancellationToken) =>
        [
            .. from row in await ShowAsync("DATABASES", cancellationToken)
            where row("name") != ConsoleConnection.AdminDatabase
            let limit = ToInteger(row("max_connections"))
            select new PooledDatabase(
                row("name"),
                new SqlAddress(row("host"), ToInteger(row("port"))),
                ToInteger(row("current_connections")),
                row("paused") == "1"
            )
            {
                MinPoolSize = ToInteger(row("min_pool_size")),
                PoolMode = row("pool_mode"),
                IsDisabled = row("disabled") == "1",
                IsFull = limit > 0 && ToInteger(row("current_connections")) >= limit,
            },
        ];

    /// <summary>Like <see cref="GetDatabasesAsync"/>, but replaces a connection that is old or broken.</summary>
    public async Task<IReadOnlyList<PooledDatabase>> PollDatabasesAsync(CancellationToken cancellationToken)
    {
        if (_connection.IsRecent)
        {
            try
            {
                return await GetDatabasesAsync(cancellationToken);
            }
            catch (PgBouncerException)
            {
                // The pooler may have been restarted, so only a new connection shows whether it is down.
            }
        }

        await ReconnectAsync(cancellationToken);
        return await GetDatabasesAsync(cancellationToken);
    }

    /// <summary>Returns whether the pooler as a whole is found to be paused or suspended.</summary>
    /// <param name="mayLogError">Whether to ask a PgBouncer before 1.19 too, which then logs an error.</param>
    public async Task<bool> IsPausedAsync(bool mayLogError, CancellationToken cancellationToken)
    {
        var banner = (await ShowAsync("VERSION", cancellationToken)).FirstOrDefault()?.Invoke("version") ?? "";
        if (!Version.TryParse(banner.Split(' ', '-').ElementAtOrDefault(1), out var version))
        {
            return false;
        }

        if (version >= FirstWithShowState)
        {
            var state = await ShowAsync("STATE", cancellationToken);
            return state.Any(row => row("key") == "active" && row("value") == "no");
        }

        if (mayLogError || _wasPaused)
        {
            // The console itself can never be paused, but the reason for the refusal shows the state.
            const string Paused = "already suspended/paused";
            await _connection.ExecuteAsync(
                [$"PAUSE {ConsoleConnection.AdminDatabase}"],
                [Paused, "admin db", "admin access"],
                cancellationToken
            );
            _wasPaused = _connection.HarmlessErrors.Contains(Paused);
        }

        return _wasPaused;
    }

    /// <summary>Returns the PostgreSQL process and the client's address of each server connection in use.</summary>
    /// <param name="role">Null for the pools of all roles.</param>
    public async Task<IReadOnlyList<(int Pid, string Client)>> GetHoldersAsync(
        string database,
        string? role,
        CancellationToken cancellationToken
    ) =>
        [
            .. from server in await ShowAsync("SERVERS", cancellationToken)
            join client in await ShowAsync("CLIENTS", cancellationToken) on server("link") equals client("ptr")
            where server("database") == database && (role is null || server("user") == role)
            select (ToInteger(server("remote_pid")), client("addr")),
        ];

    /// <summary>Returns the pools, including that of the admin console.</summary>
    public async Task<IReadOnlyList<PoolUsage>> GetPoolsAsync(CancellationToken cancellationToken) =>
        [
            .. from row in await ShowAsync("POOLS", cancellationToken)
            let waiting = ToInteger(row("cl_waiting"))
            select new PoolUsage(
                row("database"),
                ToInteger(row("cl_active")) + waiting,
                waiting,
                ToInteger(row("maxwait")),
                ServerCountColumns.Sum(column => ToInteger(row(column)))
            )
            {
                User = row("user"),
                IsConnecting = ToInteger(row("sv_login")) > 0,
                IsSessionPool = row("pool_mode") == "session",
            },
        ];

    /// <summary>Returns the databases for which a server connection is being opened.</summary>
    public async Task<IReadOnlyList<string>> GetConnectingDatabasesAsync(CancellationToken cancellationToken) =>
        [.. (await GetPoolsAsync(cancellationToken)).Where(pool => pool.IsConnecting).Select(pool => pool.Database)];

    /// <summary>Returns the databases that still use or test a server connection from before a reload.</summary>
    public async Task<IReadOnlyList<string>> GetObsoleteDatabasesAsync(CancellationToken cancellationToken) =>
        [
            .. (await ShowAsync("SERVERS", cancellationToken))
                .Where(IsObsolete)
                .Select(row => row("database"))
                .Distinct(),
        ];

    /// <summary>Returns the server connections for which a pause would have to wait.</summary>
    public async Task<IReadOnlyList<ServerUse>> GetServerUsesAsync(CancellationToken cancellationToken)
    {
        var sessionPools = (await ShowAsync("POOLS", cancellationToken))
            .Where(row => row("pool_mode") == "session")
            .Select(row => (row("database"), row("user")))
            .ToHashSet();
        return
        [
            .. from row in await ShowAsync("SERVERS", cancellationToken)
            where row("state") == "active"
            let isSessionPool = sessionPools.Contains((row("database"), row("user")))
            let request = isSessionPool ? "" : row("request_time")
            select new ServerUse(row("database"), isSessionPool, $"{row("ptr")} {row("link")} {request}"),
        ];
    }

    /// <summary>Returns the values of PgBouncer's settings by name.</summary>
    public async Task<IReadOnlyDictionary<string, string>> GetSettingsAsync(CancellationToken cancellationToken) =>
        (await ShowAsync("CONFIG", cancellationToken))
            .DistinctBy(row => row("key"))
            .ToDictionary(row => row("key"), row => row("value"));

    /// <summary>
    /// Pauses databases, and returns without waiting for their transactions. Succeeds if the whole pooler is paused.
    /// </summary>
    public Task BeginPauseAsync(IEnumerable<string> databases, CancellationToken cancellationToken) =>
        _connection.ExecuteAsync(ForEach("PAUSE", databases), ["already"], cancellationToken);

    /// <summary>Resumes databases. Succeeds if one is not paused or does not exist.</summary>
    public Task ResumeAsync(IEnumerable<string> databases, CancellationToken cancellationToken) =>
        _connection.ExecuteAsync(ForEach("RESUME", databases), HarmlessResumeErrors, cancellationToken);

    /// <summary>Makes the pools with waiting clients repeat a failed server login now.</summary>
    /// <remarks>Until a login succeeds, PgBouncer disconnects each client that begins a transaction.</remarks>
    /// <param name="period">For how long the same applies to the pools whose clients arrive later.</param>
    public async Task RetryServerLoginsAsync(TimeSpan period = default)
    {
        var configured = (await GetSettingsAsync(CancellationToken.None))[LoginRetry];
        if (configured == ShortLoginRetry)
        {
            return; // Another process has set it, and will restore the configured value.
        }

        await SetAsync(LoginRetry, ShortLoginRetry);
        await Task.Delay(period, clock);
        await SetAsync(LoginRetry, configured);
    }

    /// <summary>Restores the setting that an interrupted <see cref="RetryServerLoginsAsync"/> has changed.</summary>
    /// <param name="settings">The result of <see cref="GetSettingsAsync"/>.</param>
    public async Task RestoreSettingsAsync(
        IReadOnlyDictionary<string, string> settings,
        CancellationToken cancellationToken
    )
    {
        if (settings[LoginRetry] == ShortLoginRetry)
        {
            await ReloadAsync([], cancellationToken);
        }
    }

    /// <summary>Changes a setting until the next reload.</summary>
    public Task SetAsync(string name, string value) =>
        _connection.ExecuteAsync(
            [$"SET {name} = '{value.Replace("'", "''", StringComparison.Ordinal)}'"],
            [],
            CancellationToken.None
        );

    /// <summary>Disconnects the clients that use a server connection from before a reload.</summary>
    /// <returns>
    /// False if such a connection remains: before PgBouncer 1.24, or because it is being tested and has no client.
    /// </returns>
    /// <remarks>
    /// <c>KILL</c> would close those too, but can crash PgBouncer during a client's login or cancel request.
    /// </remarks>
    public async Task<bool> TryDisconnectObsoleteAsync(string database, CancellationToken cancellationToken)
    {
        string[] ids =
        [
            .. from server in await ShowAsync("SERVERS", cancellationToken)
            join client in await ShowAsync("CLIENTS", cancellationToken)
                on (server("ptr"), server("link")) equals (client("link"), client("ptr"))
                into clients
            where server("database") == database && IsObsolete(server)
            select clients.FirstOrDefault()?.Invoke("id") ?? "",
        ];
        var commands = ids.Where(id => id != "").Select(id => $"KILL_CLIENT {id}");
        await _connection.ExecuteAsync([.. commands], ["not found"], cancellationToken);
        return !ids.Contains("");
    }

    /// <summary>Reloads the configuration, and resumes the given databases as <see cref="ResumeAsync"/> does.</summary>
    /// <returns>
    /// False if PgBouncer, from 1.25 on, reports a faulty configuration or TLS file. It may have loaded the databases
    /// nevertheless.
    /// </returns>
    /// <remarks>
    /// After a reload that changes a database, the next client login opens a server connection, even during a pause.
    /// PgBouncer then closes that connection, counts it as failed, and opens no other for
    /// <c>server_login_retry</c>. It handles no login between commands that arrive in one write.
    /// </remarks>
    public async Task<bool> ReloadAsync(IEnumerable<string> resumedDatabases, CancellationToken cancellationToken)
    {
        const string Failed = "RELOAD failed";
        await _connection.ExecuteAsync(
            ["RELOAD", .. ForEach("RESUME", resumedDatabases)],
            [Failed, .. HarmlessResumeErrors],
            cancellationToken
        );
        return !_connection.HarmlessErrors.Any(error => error.StartsWith(Failed, StringComparison.Ordinal));
    }

    /// <inheritdoc cref="ConsoleConnection.DisposeAsync"/>
    public ValueTask DisposeAsync() => _connection.DisposeAsync();

    private static bool IsObsolete(Func<string, string> server) =>
        server("close_needed") == "1" && server("state") is "active" or "tested";

    private static string[] ForEach(string command, IEnumerable<string> databases) =>
        [.. databases.Select(database => $"{command} {PostgresQueries.QuoteIdentifier(database)}")];

    private static int ToInteger(string text) => Digits.TryParse(text, out int number) ? number : 0;

    /// <summary>Returns each row as a function from column name to text, because the columns vary by version.</summary>
    private async Task<IEnumerable<Func<string, string>>> ShowAsync(string subject, CancellationToken cancellationToken)
    {
        var (columns, rows) = await _connection.ExchangeAsync([$"SHOW {subject}"], [], cancellationToken);
        return rows.Select<object?[], Func<string, string>>(row =>
            name => Convert.ToString(row.ElementAtOrDefault(columns.IndexOf(name)), CultureInfo.InvariantCulture) ?? ""
        );
    }
}
