using System.Net;
using System.Security.Authentication;
using HaAgent.Configuration.Options;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest.Tls;

/// <summary>Whether connections of the REST API are encrypted, and by which certificate. It can change while the API listens.</summary>
internal sealed class TlsDoor(TimeProvider clock, ILogger logger)
{
    /// <summary>A load balancer that asks in plain HTTP does so every second.</summary>
    private static readonly TimeSpan BetweenWarnings = TimeSpan.FromMinutes(1);

    private volatile TlsIdentity? _current;
    private long _quietUntil = long.MinValue;
    private long _quietOnCertificatesUntil = long.MinValue;

    /// <summary>The TLS settings for new connections; null: plain HTTP.</summary>
    public TlsIdentity? Current => _current;

    /// <summary>Reads the files again, and takes over what differs.</summary>
    /// <exception cref="ConfigurationException">A file that cannot be used: what was in force stays in force.</exception>
    public void Use(RestTlsOptions? settings)
    {
        var fresh = settings is null ? null : TlsIdentity.Load(settings);
        if (fresh is not null && _current is { } known && known.IsSameAs(fresh))
        {
            return;
        }

        var now = clock.GetUtcNow();
        if (fresh is not null)
        {
            if (fresh.NotAfter <= now && _current is { } old && old.NotAfter > now)
            {
                throw new ConfigurationException(
                    "restapi.certfile",
                    settings!.CertificateFile,
                    $"this certificate expired on {fresh.NotAfter:yyyy-MM-dd}. Put a valid one there and reload."
                );
            }

            TlsLog.CertificateTaken(logger, fresh.Serial, fresh.NotAfter);
            if (fresh.NotAfter <= now)
            {
                TlsLog.CertificateExpired(logger, settings!.CertificateFile!, fresh.NotAfter);
            }

            if (settings!.Ciphers is { } ciphers && fresh.Ciphers is null)
            {
                TlsLog.CiphersNotUnderstood(logger, ciphers);
            }
        }

        _current = fresh;
    }

    /// <summary>The handshake.</summary>
    /// <returns>Null: the client went away, or did not get in; it has been told by the protocol.</returns>
    public async ValueTask<TlsConnection?> OpenAsync(
        TlsIdentity identity,
        Stream transport,
        IPAddress? client,
        CancellationToken timeout
    )
    {
        try
        {
            return await TlsConnection.OpenAsync(transport, identity.Handshake, timeout).ConfigureAwait(false);
        }
        catch (ClientRefusedException e)
        {
            // Counted separately, so that a health check in plain HTTP does not hide a member that is refused.
            Refused(client, e.Message, ref _quietOnCertificatesUntil);
        }
        catch (AuthenticationException e)
        {
            Refused(client, e.InnerException?.Message ?? e.Message, ref _quietUntil);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            TlsLog.ClientLeft(logger, client, e.Message); // a check that only connects, or one that took too long
        }

        return null;
    }

    private void Refused(IPAddress? client, string detail, ref long untilWhenQuiet)
    {
        var now = Instant.Now(clock);
        var quietUntil = Volatile.Read(ref untilWhenQuiet);
        if (
            now.Ticks >= quietUntil
            && Interlocked.CompareExchange(ref untilWhenQuiet, (now + BetweenWarnings).Ticks, quietUntil) == quietUntil
        )
        {
            TlsLog.ClientRefused(logger, client, detail);
        }
    }
}

/// <summary>What is logged about TLS of the REST API.</summary>
internal static partial class TlsLog
{
    [LoggerMessage(
        EventId = 5200,
        Level = LogLevel.Information,
        Message = "The REST API speaks TLS with the certificate of serial number {Serial}, valid until {NotAfter:u}"
    )]
    public static partial void CertificateTaken(ILogger logger, string serial, DateTimeOffset notAfter);

    [LoggerMessage(
        EventId = 5201,
        Level = LogLevel.Error,
        Message = "The REST API keeps the TLS settings and certificate it had, and where these settings were changed, its password and allowlist "
            + "too: {Problem}"
    )]
    public static partial void Kept(ILogger logger, string problem);

    [LoggerMessage(
        EventId = 5202,
        Level = LogLevel.Error,
        Message = "restapi.certfile = '{File}': this certificate expired on {NotAfter:u}; clients that verify it do not connect"
    )]
    public static partial void CertificateExpired(ILogger logger, string file, DateTimeOffset notAfter);

    [LoggerMessage(
        EventId = 5203,
        Level = LogLevel.Warning,
        Message = "restapi.ciphers = '{Ciphers}': only names of single ciphers are understood, such as ECDHE-RSA-AES256-GCM-SHA384; "
            + "the platform's own choice is used"
    )]
    public static partial void CiphersNotUnderstood(ILogger logger, string ciphers);

    [LoggerMessage(
        EventId = 5204,
        Level = LogLevel.Warning,
        Message = "No TLS connection with {Client}: {Detail} (said once a minute at most)"
    )]
    public static partial void ClientRefused(ILogger logger, IPAddress? client, string detail);

    [LoggerMessage(
        EventId = 5205,
        Level = LogLevel.Debug,
        Message = "{Client} went away during the TLS handshake: {Detail}"
    )]
    public static partial void ClientLeft(ILogger logger, IPAddress? client, string detail);
}
