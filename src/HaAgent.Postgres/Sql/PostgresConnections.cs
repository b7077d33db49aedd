using System.Globalization;
using HaAgent.Postgres.Libpq;
using HaAgent.Postgres.Settings;
using HaAgent.Postgres.Tls;
using HaAgent.Postgres.Versions;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>
/// The address through which the agent connects to the local server. The host may be a socket directory.
/// </summary>
internal sealed record LocalEndpoint(string Host, int Port);

/// <summary>
/// Creates Npgsql data sources for the local server and for other members. Connections are never pooled.
/// </summary>
internal sealed class PostgresConnections(Func<PostgresEffectiveConfiguration> configuration)
{
    private const int ConnectTimeoutSeconds = 3;

    /// <summary>Creates a data source that connects to the local server as the superuser.</summary>
    /// <param name="pidFile">
    /// The PID file, or null if there is none. Its port and socket directory are preferred, because the configuration
    /// may have changed since the server started.
    /// </param>
    /// <param name="statementTimeoutMs">The statement timeout, or 0 for none.</param>
    /// <param name="database">The database, or null for the configured one.</param>
    public NpgsqlDataSource CreateLocalSource(
        Control.PostmasterPidFile? pidFile,
        string applicationName,
        int statementTimeoutMs,
        string? database = null
    )
    {
        var endpoint = GetLocalEndpoint(pidFile, configuration().UseUnixSocket);
        var current = configuration();
        var builder = CreateBuilder(
            endpoint.Host,
            endpoint.Port,
            current.Local.Superuser,
            database ?? current.Database
        );
        builder.ApplicationName = applicationName;
        builder.Options = string.Create(
            CultureInfo.InvariantCulture,
            $"-c search_path=pg_catalog -c statement_timeout={statementTimeoutMs}"
        );
        if (pidFile?.Version.Has(PostgresCapability.IdleSessionTimeout) == true)
        {
            // Disable idle_session_timeout, because the probe's connection is idle between polls. If a very short
            // timeout closed the agent's sessions, the agent could not even apply a corrected value.
            builder.Options += " -c idle_session_timeout=0";
        }

        return Build(builder, current.Local.Superuser);
    }

    /// <summary>Returns the connection string for a physical replication connection to the local server.</summary>
    /// <remarks>
    /// Npgsql's replication connections take only a connection string, so the agent's certificate callback, which
    /// checks revocation, cannot be used. That is acceptable, because the connection only reads the timeline ID from
    /// the local host.
    /// </remarks>
    public string BuildLocalReplicationString(Control.PostmasterPidFile? pidFile)
    {
        var endpoint = GetLocalEndpoint(pidFile, configuration().UseUnixSocketForReplication);
        var current = configuration();
        var builder = CreateBuilder(endpoint.Host, endpoint.Port, current.Local.Replication, current.Database);
        if (
            builder.SslMode == SslMode.Require
            && ServerVerification.FromOptions(current.Local.Replication.ConnectionOptions) is { } verification
        )
        {
            builder.SslMode = verification.VerifiesHostName ? SslMode.VerifyFull : SslMode.VerifyCA;
            builder.RootCertificate = verification.CaFile;
        }

        return builder.ConnectionString;
    }

    /// <summary>Creates a data source from explicit settings, for use without an agent configuration.</summary>
    public static NpgsqlDataSource CreateSource(string host, int port, UserCredentials user, string database)
    {
        var builder = CreateBuilder(host, port, user, database);
        builder.Options = "-c search_path=pg_catalog -c statement_timeout=10000";
        return Build(builder, user);
    }

    /// <summary>Creates a data source for another server, with the credentials of the rewind user.</summary>
    public NpgsqlDataSource CreateRewindSource(UpstreamAddress leader)
    {
        var current = configuration();
        var builder = CreateBuilder(
            leader.Host,
            leader.Port,
            current.Local.Rewind,
            leader.Database ?? current.Database
        );
        builder.Options = "-c search_path=pg_catalog -c statement_timeout=10000";
        return Build(builder, current.Local.Rewind);
    }

    /// <summary>
    /// Returns a Unix socket if one is requested and available, otherwise a TCP address. Prefers <c>localhost</c> if
    /// the server listens on the loopback address.
    /// </summary>
    internal LocalEndpoint GetLocalEndpoint(Control.PostmasterPidFile? pidFile, bool useSocket)
    {
        var port = pidFile is { Port: > 0 } ? pidFile.Port : configuration().Local.Port;
        var parameters = configuration().GetParameters(isPrimary: true);
        if (useSocket && FindSocketDirectory(pidFile, parameters) is { } socket)
        {
            return new LocalEndpoint(socket, port);
        }

        var hosts = configuration().Local.ListenAddresses.Split(',');
        if (hosts.Any(host => host is "*" or "localhost" or "0.0.0.0" or "127.0.0.1"))
        {
            return new LocalEndpoint("localhost", port);
        }

        return new LocalEndpoint(hosts[0] == "::" ? "::1" : hosts[0], port);
    }

    /// <summary>
    /// Returns the first absolute path in a <c>unix_socket_directories</c> list, or null if there is none.
    /// </summary>
    internal static string? FindFirstSocketDirectory(string directories) =>
        SocketDirectories.Split(directories).Find(item => item.StartsWith('/'));

    private static string? FindSocketDirectory(
        Control.PostmasterPidFile? pidFile,
        IReadOnlyDictionary<string, string> parameters
    )
    {
        if (pidFile is { SocketDirectory: ['/', ..] })
        {
            return pidFile.SocketDirectory;
        }

        if (pidFile is { Status: Control.PostmasterStatus.Ready or Control.PostmasterStatus.Standby })
        {
            return null; // The server has started without a usable socket.
        }

        if (parameters.TryGetValue("unix_socket_directories", out var configured))
        {
            return FindFirstSocketDirectory(configured);
        }

        // Debian and Red Hat build libpq with /var/run/postgresql as the default. The upstream default is /tmp.
        return Directory.Exists("/var/run/postgresql") ? "/var/run/postgresql" : "/tmp";
    }

    private static NpgsqlDataSource Build(NpgsqlConnectionStringBuilder settings, UserCredentials user)
    {
        var builder = new NpgsqlSlimDataSourceBuilder(settings.ConnectionString);
        builder.EnableTransportSecurity();
        if (settings.SslMode != SslMode.Disable)
        {
            var verification = ServerVerification.FromOptions(user.ConnectionOptions);
            builder.UseSslClientAuthenticationOptionsCallback(options =>
            {
                ClientChain.AddToHandshake(options, settings.SslCertificate);
                if (verification is not null)
                {
                    options.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                        verification.Verify(settings.Host!, certificate, chain);
                }
            });
        }

        // Only built-in types are used, so skip the catalog query on each connection.
        builder.ConfigureTypeLoading(loading => loading.EnableTypeLoading(false));
        return builder.Build();
    }

    private static NpgsqlConnectionStringBuilder CreateBuilder(
        string host,
        int port,
        UserCredentials user,
        string database
    )
    {
        var builder = new NpgsqlConnectionStringBuilder
        {
            Host = host,
            Port = port,
            Username = user.Username ?? Environment.UserName,
            Database = database,
            Pooling = false,
            Multiplexing = false,
            Enlist = false,
            Timeout = ConnectTimeoutSeconds,
            CommandTimeout = 0, // every command has a deadline of its own
            CancellationTimeout = -1, // a hung server would not answer a cancel request either
            // Like libpq, never use TLS on a Unix socket.
            SslMode = host.StartsWith('/') ? SslMode.Disable : GetSslMode(user),
        };
        if (user.Password is { } password)
        {
            builder.Password = password;
        }

        if (builder.SslMode == SslMode.Disable)
        {
            return builder;
        }

        builder.ChannelBinding = user.ConnectionOptions.GetValueOrDefault("channel_binding") switch
        {
            "disable" => ChannelBinding.Disable,
            "require" => ChannelBinding.Require,
            _ => ChannelBinding.Prefer,
        };
        if (user.ConnectionOptions.TryGetValue("sslcert", out var certificate))
        {
            builder.SslCertificate = certificate;
        }

        if (user.ConnectionOptions.TryGetValue("sslkey", out var key))
        {
            builder.SslKey = key;
        }

        if (user.ConnectionOptions.TryGetValue("sslpassword", out var keyPassword))
        {
            builder.SslPassword = keyPassword;
        }

        return builder;
    }

    /// <summary>
    /// Maps <c>sslmode</c> to Npgsql's enum. The verifying modes map to <c>Require</c>, because the certificate is
    /// checked by <see cref="ServerVerification"/>, not by Npgsql.
    /// </summary>
    private static SslMode GetSslMode(UserCredentials user) =>
        user.ConnectionOptions.GetValueOrDefault("sslmode") switch
        {
            "disable" => SslMode.Disable,
            "allow" => SslMode.Allow,
            "require" or "verify-ca" or "verify-full" => SslMode.Require,
            _ => SslMode.Prefer,
        };
}
