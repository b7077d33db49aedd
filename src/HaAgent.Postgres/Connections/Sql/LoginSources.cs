using System.Net.Security;
using HaAgent.Platform.Logins;
using HaAgent.Platform.Network;
using HaAgent.Platform.Text;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Connections.Tls;
using Npgsql;

namespace HaAgent.Postgres.Connections.Sql;

/// <summary>Translates a user's libpq options into an Npgsql data source that logs in as libpq would.</summary>
internal static class LoginSources
{
    private const int ConnectTimeoutSeconds = 3;

    /// <summary>Returns the settings of an unpooled connection, which the caller may adjust.</summary>
    public static NpgsqlConnectionStringBuilder CreateBuilder(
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
            Password = user.Password,
            Database = database,
            ClientEncoding = PostgresConnections.Unconverted,
            Encoding = ServerText.EncodingName,
            Pooling = false,
            Enlist = false,
            Timeout = ConnectTimeoutSeconds,
            CommandTimeout = 0, // every command has a deadline of its own
            CancellationTimeout = -1, // a hung server would not answer a cancel request either
            KerberosServiceName = user.ConnectionOptions.GetValueOrDefault("krbsrvname", "postgres"),
            // Like libpq, never use encryption on a Unix socket.
            GssEncryptionMode = host.StartsWith('/') ? GssEncryptionMode.Disable : GetGssEncryptionMode(user),
            SslMode = host.StartsWith('/') ? SslMode.Disable : GetSslMode(user),
        };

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

        // Npgsql loads only a certificate in the default location. LoginCertificate loads a configured one.
        if (!user.ConnectionOptions.ContainsKey("sslcert"))
        {
            builder.SslKey = user.ConnectionOptions.GetValueOrDefault("sslkey");
            builder.SslPassword = user.ConnectionOptions.GetValueOrDefault("sslpassword");
        }

        return builder;
    }

    /// <summary>Adds the TLS and Kerberos options of the user to the result of <see cref="CreateBuilder"/>.</summary>
    public static LoginSource Build(NpgsqlConnectionStringBuilder settings, UserCredentials user)
    {
        // Npgsql counts the lookup against the connection timeout.
        var host = settings.Host!;
        settings.Host = HostResolver.Shared.BypassFaultyDns(host);
        return new LoginSource(settings, connectionString => BuildDataSource(connectionString, host, user));
    }

    private static NpgsqlDataSource BuildDataSource(string connectionString, string host, UserCredentials user)
    {
        var builder = new NpgsqlSlimDataSourceBuilder(connectionString);
        var settings = builder.ConnectionStringBuilder;
        builder.EnableTransportSecurity();
        builder.EnableIntegratedSecurity();

        // As in libpq. The default is SPNEGO, in which the server need not prove its identity.
        builder.UseNegotiateOptionsCallback(options =>
        {
            options.Package = "Kerberos";
            options.TargetName = $"{settings.KerberosServiceName}/{host}";
            options.RequireMutualAuthentication = true;
            options.RequiredProtectionLevel = ProtectionLevel.EncryptAndSign;
        });
        if (settings.SslMode != SslMode.Disable)
        {
            var verification = ServerVerification.FromOptions(user.ConnectionOptions);
            builder.UseSslClientAuthenticationOptionsCallback(options =>
            {
                options.TargetHost = host;
                options.ClientCertificateContext = LoginCertificate.Load(user.ConnectionOptions)
                    ?? options.ClientCertificateContext;

                // Even without verification, the default policy would download the issuer of the certificate.
                options.CertificateChainPolicy = PemFiles.CreateChainPolicy([]);
                if (verification is not null)
                {
                    options.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                        verification.Verify(host, certificate, chain);
                }
            });
        }

        // Only built-in types are used, so skip the catalog query on each connection.
        builder.ConfigureTypeLoading(loading => loading.EnableTypeLoading(false));
        return builder.Build();
    }

    private static GssEncryptionMode GetGssEncryptionMode(UserCredentials user) =>
        user.ConnectionOptions.GetValueOrDefault("gssencmode") switch
        {
            "require" => GssEncryptionMode.Require,
            "prefer" => GssEncryptionMode.Prefer,
            _ => GssEncryptionMode.Disable,
        };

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
