using HaAgent.Platform.Logins;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Configuration.Versions;
using HaAgent.Postgres.Connections.Libpq;
using HaAgent.Postgres.Server.Control;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>
/// Creates Npgsql data sources for the local server and for other members. Connections are never pooled.
/// </summary>
/// <param name="binaryVersion">
/// Returns the version of the local executables. A server that this one replicates from has the same major version.
/// </param>
/// <param name="addresses">Returns the options whose <c>listen</c> is in effect; by default the current ones.</param>
internal sealed class PostgresConnections(
    Func<PostgresEffectiveConfiguration> configuration,
    Func<PostgresVersion>? binaryVersion = null,
    Func<PostgresOptions>? addresses = null
)
{
    /// <summary>The application name of the agent's short-lived sessions.</summary>
    public const string ApplicationName = "HaAgent";

    /// <summary>The application name of the sessions that are kept for the slots and the checks.</summary>
    public const string RoutineApplicationName = "HaAgent routine";

    /// <summary>
    /// The probe uses Patroni's application name, because existing tools and pg_stat_activity filters recognize the
    /// connection by it.
    /// </summary>
    public const string ProbeApplicationName = "Patroni heartbeat";

    private const int ProbeLoginTimeoutSeconds = 30;
    private const int KeepAliveIdleSeconds = 10;
    private const int KeepAliveIntervalSeconds = 2;
    private const string ProbeLockTimeoutOption = " -c lock_timeout=100";
    public const int RemoteStatementTimeoutMs = 10_000;

    /// <summary>
    /// The client encoding for shared catalogs, parameters and file names. They need not have the encoding of the
    /// session's database, so a conversion could garble them or fail.
    /// </summary>
    public const string Unconverted = "SQL_ASCII";

    /// <summary>The client encoding for the objects of one database.</summary>
    private const string Converted = "UTF8";

    private bool _hasLoginFailed;

    /// <summary>Records that a new login to the local server has failed, so that the write probe tries one.</summary>
    public void ReportFailedLogin() => Volatile.Write(ref _hasLoginFailed, true);

    /// <summary>Returns whether a failed login has been reported since the last call.</summary>
    public bool TakeFailedLogin() => Interlocked.Exchange(ref _hasLoginFailed, false);

    /// <summary>Creates a data source for an ordinary connection to the local server as the superuser.</summary>
    /// <param name="pidFile">
    /// The PID file, or null if there is none. Its port and socket directory are preferred, because the configuration
    /// may have changed since the server started.
    /// </param>
    /// <param name="database">The database, or null for the configured one.</param>
    public LoginSource CreateLocalSource(PostmasterPidFile? pidFile, string applicationName, string? database = null)
    {
        var builder = CreateLocalBuilder(pidFile, applicationName, statementTimeoutMs: 0, database);
        builder.ClientEncoding = database is null ? Unconverted : Converted;
        return LoginSources.Build(builder, configuration().Local.Superuser);
    }

    /// <summary>
    /// Like <see cref="CreateLocalSource"/>, but a login may take long, and a wait for a lock fails almost at once.
    /// </summary>
    public LoginSource CreateProbeSource(
        PostmasterPidFile? pidFile,
        string applicationName,
        int statementTimeoutMs,
        string? database = null
    )
    {
        var builder = CreateLocalBuilder(pidFile, applicationName, statementTimeoutMs, database);
        builder.Options += ProbeLockTimeoutOption;
        builder.Timeout = ProbeLoginTimeoutSeconds;
        return LoginSources.Build(builder, configuration().Local.Superuser);
    }

    /// <summary>
    /// Like <see cref="CreateLocalSource"/>, but overrides no setting that could make the login of an application fail.
    /// </summary>
    public LoginSource CreateLoginCheckSource(PostmasterPidFile? pidFile)
    {
        var builder = CreateLocalBuilder(pidFile, ApplicationName, statementTimeoutMs: 0, database: null);

        // A backend that waits for a locked catalog does not notice that its client has left.
        builder.Options = "-c lock_timeout=2s";
        return LoginSources.Build(builder, configuration().Local.Superuser);
    }

    /// <summary>
    /// Returns the source for one probe over a replication connection. It uses <c>template1</c> if a system catalog of
    /// the configured database is locked. A standby that has replayed such a lock keeps it until its promotion.
    /// </summary>
    public SessionSource GetProbeWalSenderSource(
        PostmasterPidFile? pidFile,
        string applicationName,
        int statementTimeoutMs
    )
    {
        return GetSource(database: null) with
        {
            GetFallback = e => e.SqlState == PostgresErrorCodes.LockNotAvailable ? GetSource("template1") : null,
        };

        SessionSource GetSource(string? database) =>
            GetWalSenderSource(pidFile, applicationName, statementTimeoutMs, database, ProbeLockTimeoutOption);
    }

    /// <summary>
    /// Returns the source for a superuser session on the local server, which uses a replication connection if all
    /// ordinary connections are in use. The parameters are those of <see cref="CreateLocalSource"/>.
    /// </summary>
    public SessionSource GetLocalSessionSource(
        PostmasterPidFile? pidFile,
        string applicationName,
        string? database = null
    ) =>
        new(() => CreateLocalSource(pidFile, applicationName, database))
        {
            GetFallback = e =>
                e.SqlState == PostgresErrorCodes.TooManyConnections
                    ? GetWalSenderSource(pidFile, applicationName, statementTimeoutMs: 0, database)
                    : null,
        };

    /// <summary>
    /// Returns the source for a superuser session on the local server over a replication connection. The parameters are
    /// those of <see cref="CreateLocalSource"/>, and a statement timeout, which is 0 for none.
    /// </summary>
    public SessionSource GetWalSenderSource(
        PostmasterPidFile? pidFile,
        string applicationName,
        int statementTimeoutMs,
        string? database = null,
        string extraOptions = ""
    ) =>
        new(() =>
        {
            var builder = CreateLocalBuilder(pidFile, applicationName, statementTimeoutMs, database);
            builder.Options += extraOptions;
            builder["Replication Mode"] = "Logical";
            return LoginSources.Build(builder, configuration().Local.Superuser);
        })
        {
            IsWalSender = true,
        };

    /// <summary>Returns the source for a superuser session, for use without an agent configuration.</summary>
    public static SessionSource GetExplicitSource(UpstreamAddress address, UserCredentials user) =>
        GetRemoteSource(
            address,
            user.WithDefault("gssencmode", "prefer"),
            PostgresVersion.Unknown,
            mayBeSuperuser: true,
            RemoteStatementTimeoutMs
        );

    /// <summary>Returns the source for a session that sends no statements of its own.</summary>
    /// <param name="settings">The startup options; null for none, as a pooler requires.</param>
    public static SessionSource GetPlainSource(
        string host,
        int port,
        UserCredentials user,
        string database,
        int timeoutSeconds,
        SessionSettings? settings = null
    ) =>
        new(() =>
        {
            var builder = LoginSources.CreateBuilder(host, port, user, database);
            builder.Timeout = timeoutSeconds;
            builder.ClientEncoding = Converted;
            builder.Options = settings?.ToStartupOptions();
            return LoginSources.Build(builder, user);
        });

    /// <summary>Returns the source for a session on another server, with the credentials of the rewind user.</summary>
    /// <param name="statementTimeoutMs">The statement timeout, or 0 for none.</param>
    public SessionSource CreateRewindSource(UpstreamAddress leader, int statementTimeoutMs = RemoteStatementTimeoutMs)
    {
        var current = configuration();
        return GetRemoteSource(
            leader with
            {
                Database = leader.Database ?? current.Database,
            },
            WithRemoteGssDefault(current.RewindUser),
            binaryVersion?.Invoke() ?? PostgresVersion.Unknown,
            mayBeSuperuser: current.Local.Rewind.Username == current.Local.Superuser.Username,
            statementTimeoutMs
        );
    }

    /// <summary>Returns the source for a physical replication connection to another server.</summary>
    public SessionSource CreateReplicationSource(UpstreamAddress upstream) =>
        new(() =>
        {
            var user = WithRemoteGssDefault(configuration().ReplicationUser);
            var builder = LoginSources.CreateBuilder(upstream.Host, upstream.Port, user, database: "replication");
            builder.ApplicationName = ApplicationName;
            builder["Replication Mode"] = "Physical";
            return LoginSources.Build(builder, user);
        })
        {
            IsWalSender = true,
        };

    /// <summary>
    /// Returns a Unix socket if one is requested and available, otherwise a TCP address. Prefers <c>localhost</c> if
    /// the server listens on the loopback address.
    /// </summary>
    internal LocalEndpoint GetLocalEndpoint(PostmasterPidFile? pidFile, bool useSocket)
    {
        var options = addresses?.Invoke() ?? configuration().Local;
        var port = pidFile is { Port: > 0 } ? pidFile.Port : options.Port;
        var parameters = configuration().GetParameters(isPrimary: true);
        if (useSocket && FindSocketDirectory(pidFile, parameters) is { } socket)
        {
            return new LocalEndpoint(socket, port);
        }

        // A server that this agent has not started may listen elsewhere.
        var configured = options.ListenAddresses.Split(',');
        var actual = pidFile?.ListenAddress ?? "";
        var hosts = actual == "" || configured.Contains(actual) ? configured : [actual];
        if (hosts.Any(host => host is "*" or "localhost" or "0.0.0.0" or "127.0.0.1"))
        {
            return new LocalEndpoint("localhost", port);
        }

        return new LocalEndpoint(hosts[0] == "::" ? "::1" : hosts[0], port);
    }

    /// <summary>Returns the source for a session at an address that may belong to a connection pooler.</summary>
    /// <remarks>
    /// The settings are also sent as startup options, because some defaults would end the session before its first
    /// statement. If the options are refused, the session connects without them.
    /// </remarks>
    private static SessionSource GetRemoteSource(
        UpstreamAddress address,
        UserCredentials user,
        PostgresVersion version,
        bool mayBeSuperuser,
        int statementTimeoutMs
    )
    {
        // Only a superuser can disable a login trigger, which may rely on the default search_path. Each transaction
        // sets a safe path, and so does pg_rewind.
        return CreateSource(GetSettings(version, mayBeSuperuser).Without("search_path").ToStartupOptions()) with
        {
            GetFallback = e => MayBeCausedByStartupOptions(e) ? CreateSource("") : null,
        };

        SessionSettings GetSettings(PostgresVersion serverVersion, bool isSuperuser) =>
            SessionSettings.ForAgent(serverVersion, isSuperuser).WithStatementTimeout(statementTimeoutMs);

        SessionSource CreateSource(string options) =>
            new(() =>
            {
                var builder = LoginSources.CreateBuilder(address.Host, address.Port, user, address.Database!);
                builder.Options = options;

                // A rewind can use this connection for hours, and must notice the loss of the other host. A Unix socket
                // rejects these options.
                if (address.Host is not ['/' or '@', ..])
                {
                    builder.TcpKeepAlive = true;
                    builder.TcpKeepAliveTime = KeepAliveIdleSeconds;
                    builder.TcpKeepAliveInterval = KeepAliveIntervalSeconds;
                }

                return LoginSources.Build(builder, user);
            })
            {
                StartupOptions = options,
                GetTransactionSettings = connection =>
                    GetSettings(
                        PostgresVersion.OfMajor(connection.PostgreSqlVersion.Major),
                        connection.PostgresParameters.GetValueOrDefault("is_superuser") == "on"
                    ),
            };
    }

    /// <summary>
    /// PgBouncer reports a protocol violation for startup options that it does not know. PostgreSQL refuses parameters
    /// that the user may not set or that its version lacks.
    /// </summary>
    private static bool MayBeCausedByStartupOptions(PostgresException e) =>
        e.SqlState
            is PostgresErrorCodes.ProtocolViolation
                or PostgresErrorCodes.InsufficientPrivilege
                or PostgresErrorCodes.UndefinedObject;

    private NpgsqlConnectionStringBuilder CreateLocalBuilder(
        PostmasterPidFile? pidFile,
        string applicationName,
        int statementTimeoutMs,
        string? database
    )
    {
        var current = configuration();
        var endpoint = GetLocalEndpoint(pidFile, current.UseUnixSocket);

        // An attempt at GSS encryption can wait for the KDC, whose outage would then look like a hung server.
        var builder = LoginSources.CreateBuilder(
            endpoint.Host,
            endpoint.Port,
            current.Superuser.WithDefault("gssencmode", HasGssEncryptionRule() ? "prefer" : null),
            database ?? current.Database
        );
        var settings = SessionSettings
            .ForAgent(pidFile?.Version ?? default, isSuperuser: true)
            .WithStatementTimeout(statementTimeoutMs);

        // These sessions report the server's value of the parameter, and write to no table.
        settings = applicationName switch
        {
            ProbeApplicationName => settings.Without("synchronous_commit"),
            RoutineApplicationName => settings.Without("default_transaction_read_only"),
            _ => settings,
        };
        builder.ApplicationName = applicationName;
        builder.Options = settings.ToStartupOptions();
        return builder;
    }

    private static string? FindSocketDirectory(
        PostmasterPidFile? pidFile,
        IReadOnlyDictionary<string, string> parameters
    )
    {
        if (pidFile is not null && pidFile.SocketDirectory.StartsWith('/'))
        {
            return pidFile.SocketDirectory;
        }

        var hasStarted = pidFile?.Status is PostmasterStatus.Ready or PostmasterStatus.Standby;
        if (hasStarted && pidFile?.SocketDirectory == "")
        {
            return null; // The server has started without a socket.
        }

        if (parameters.TryGetValue(SocketDirectories.Parameter, out var configured))
        {
            return SocketDirectories.FindFirstAbsolute(configured);
        }

        if (!string.IsNullOrEmpty(pidFile?.SocketDirectory))
        {
            return null; // Another configuration file sets a relative directory.
        }

        // Debian and Red Hat build libpq with /var/run/postgresql as the default. The upstream default is /tmp.
        return Directory.Exists("/var/run/postgresql") ? "/var/run/postgresql" : "/tmp";
    }

    /// <remarks>
    /// libpq tries GSS encryption only if there is a ticket. Npgsql always does, with DNS lookups that can use up the
    /// timeout, so a user with a password gets no attempt unless a rule asks for it.
    /// </remarks>
    private UserCredentials WithRemoteGssDefault(UserCredentials user) =>
        user.WithDefault("gssencmode", user.Password is null || HasGssEncryptionRule() ? "prefer" : null);

    private bool HasGssEncryptionRule() =>
        (configuration().GetHbaLines(isPrimary: true) ?? []).Exists(line =>
            line.Contains("gssenc", StringComparison.Ordinal)
        );
}
