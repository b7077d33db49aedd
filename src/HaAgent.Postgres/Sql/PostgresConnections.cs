using System.Globalization;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Tls;
using Npgsql;

namespace HaAgent.Postgres.Sql;

/// <summary>Where the local server listens, for the agent itself.</summary>
internal sealed record LocalEndpoint(string Host, int Port);

/// <summary>Opens connections: one by one, never pooled, each with its own deadline.</summary>
internal sealed class PostgresConnections(Func<PostgresEffectiveConfiguration> configuration)
{
    private const int ConnectSeconds = 3;

    /// <summary>As the superuser to the local server.</summary>
    /// <param name="running">Where the running server itself says that it listens. This is right even when the setting has changed since.
    /// since.</param>
    /// <param name="statementTimeoutMs">0: none.</param>
    /// <param name="database">Null: the configured one.</param>
    public NpgsqlDataSource Local(
        Control.PostmasterPidFile? running,
        string applicationName,
        int statementTimeoutMs,
        string? database = null
    )
    {
        var endpoint = LocalAddress(running, configuration().UseUnixSocket);
        var current = configuration();
        var builder = Base(endpoint.Host, endpoint.Port, current.Local.Superuser, database ?? current.Database);
        builder.ApplicationName = applicationName;
        builder.Options = string.Create(
            CultureInfo.InvariantCulture,
            $"-c search_path=pg_catalog -c statement_timeout={statementTimeoutMs}"
        );
        if (running?.Version.Has(PostgresCapability.IdleSessionTimeout) == true)
        {
            // The probe's connection is idle between ticks. Without answers, not even a corrected value is applied.
            builder.Options += " -c idle_session_timeout=0";
        }

        return Build(builder, current.Local.Superuser);
    }

    /// <summary>
    /// For a physical replication connection to the local server: a connection string, as that is all Npgsql takes.
    /// </summary>
    /// <remarks>So it cannot check revoked certificates. It only asks the server on its own host for a number.</remarks>
    public string LocalReplication(Control.PostmasterPidFile? running)
    {
        var endpoint = LocalAddress(running, configuration().UseUnixSocketForReplication);
        var current = configuration();
        var builder = Base(endpoint.Host, endpoint.Port, current.Local.Replication, current.Database);
        if (
            builder.SslMode == SslMode.Require
            && ServerVerification.For(current.Local.Replication.Connection) is { } verification
        )
        {
            builder.SslMode = verification.ChecksName ? SslMode.VerifyFull : SslMode.VerifyCA;
            builder.RootCertificate = verification.AuthoritiesFile;
        }

        return builder.ConnectionString;
    }

    /// <summary>To a server that no configuration describes yet.</summary>
    public static NpgsqlDataSource To(string host, int port, UserCredentials user, string database)
    {
        var builder = Base(host, port, user, database);
        builder.Options = "-c search_path=pg_catalog -c statement_timeout=10000";
        return Build(builder, user);
    }

    /// <summary>To another server, with the credentials that a rewind uses.</summary>
    public NpgsqlDataSource ForRewind(UpstreamAddress leader)
    {
        var current = configuration();
        var builder = Base(leader.Host, leader.Port, current.Local.Rewind, leader.Database ?? current.Database);
        builder.Options = "-c search_path=pg_catalog -c statement_timeout=10000";
        return Build(builder, current.Local.Rewind);
    }

    /// <summary>
    /// A socket where configured and there, else TCP. <c>localhost</c> when all addresses or the loopback are listened
    /// on.
    /// </summary>
    internal LocalEndpoint LocalAddress(Control.PostmasterPidFile? running, bool useSocket)
    {
        var port = running is { Port: > 0 } ? running.Port : configuration().Local.Port;
        var parameters = configuration().Parameters(isPrimary: true);
        if (useSocket)
        {
            var socket =
                running is { SocketDirectory: ['/', ..] } ? running.SocketDirectory
                : running is { Status: Control.PostmasterStatus.Ready or Control.PostmasterStatus.Standby } ? null // it has none
                : parameters.TryGetValue("unix_socket_directories", out var configured) ? FirstDirectory(configured)
                : Directory.Exists("/var/run/postgresql") ? "/var/run/postgresql" // as Debian and Red Hat build libpq
                : "/tmp";
            if (socket is not null)
            {
                return new(socket, port);
            }
        }

        var hosts = configuration().Local.ListenAddresses.Split(',');
        var local = hosts.Any(host => host is "*" or "localhost" or "0.0.0.0" or "127.0.0.1");
        return new(
            local ? "localhost"
                : hosts[0] == "::" ? "::1"
                : hosts[0],
            port
        );
    }

    /// <summary>The first absolute path of the list in <c>unix_socket_directories</c>.</summary>
    internal static string? FirstDirectory(string directories) =>
        SocketDirectories.Split(directories).Find(item => item.StartsWith('/'));

    private static NpgsqlDataSource Build(NpgsqlConnectionStringBuilder settings, UserCredentials user)
    {
        var builder = new NpgsqlSlimDataSourceBuilder(settings.ConnectionString);
        builder.EnableTransportSecurity();
        if (settings.SslMode != SslMode.Disable)
        {
            var verification = ServerVerification.For(user.Connection);
            builder.UseSslClientAuthenticationOptionsCallback(options =>
            {
                ClientChain.Show(options, settings.SslCertificate);
                if (verification is not null)
                {
                    options.RemoteCertificateValidationCallback = (_, shown, sent, _) =>
                        verification.Accepts(settings.Host!, shown, sent); // Base sets it
                }
            });
        }

        // base types only: no catalogue scan per connection
        builder.ConfigureTypeLoading(loading => loading.EnableTypeLoading(false));
        return builder.Build();
    }

    private static NpgsqlConnectionStringBuilder Base(string host, int port, UserCredentials user, string database)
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
            Timeout = ConnectSeconds,
            CommandTimeout = 0, // every command has a deadline of its own
            CancellationTimeout = -1, // a hung server would not answer a cancel request either
            SslMode = host.StartsWith('/') ? SslMode.Disable : Mode(user), // no server speaks TLS on a socket; libpq does not ask for it either
        };
        if (user.Password is { } password)
        {
            builder.Password = password;
        }

        if (builder.SslMode == SslMode.Disable)
        {
            return builder;
        }

        builder.ChannelBinding = user.Connection.GetValueOrDefault("channel_binding") switch
        {
            "disable" => ChannelBinding.Disable,
            "require" => ChannelBinding.Require,
            _ => ChannelBinding.Prefer,
        };
        if (user.Connection.TryGetValue("sslcert", out var certificate))
        {
            builder.SslCertificate = certificate;
        }

        if (user.Connection.TryGetValue("sslkey", out var key))
        {
            builder.SslKey = key;
        }

        if (user.Connection.TryGetValue("sslpassword", out var keyPassword))
        {
            builder.SslPassword = keyPassword;
        }

        return builder;
    }

    /// <summary><see cref="ServerVerification"/> checks the server's certificate, not Npgsql.</summary>
    private static SslMode Mode(UserCredentials user) =>
        user.Connection.GetValueOrDefault("sslmode") switch
        {
            "disable" => SslMode.Disable,
            "allow" => SslMode.Allow,
            "require" or "verify-ca" or "verify-full" => SslMode.Require,
            _ => SslMode.Prefer,
        };
}
