using System.Net;
using System.Security.Authentication;
using HaAgent.Configuration.Options;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Rest.Tls;

/// <summary>
/// Holds the current TLS settings of the REST API, and performs the server handshakes. The settings can change while
/// the API is listening.
/// </summary>
internal sealed class TlsDoor(TimeProvider clock, ILogger logger)
{
    /// <summary>Limits the warnings, because a load balancer that checks with plain HTTP fails every second.</summary>
    private static readonly TimeSpan BetweenWarnings = TimeSpan.FromMinutes(1);

    private volatile TlsIdentity? _current;
    private long _quietUntil = long.MinValue;
    private long _quietOnCertificatesUntil = long.MinValue;

    /// <summary>The TLS settings for new connections; null for plain HTTP.</summary>
    public TlsIdentity? Current => _current;

    /// <summary>Rereads the certificate files, and applies them if anything has changed.</summary>
    /// <exception cref="ConfigurationException">A file is unusable. The previous settings stay in effect.</exception>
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
                    $"this certificate expired on {fresh.NotAfter:yyyy-MM-dd}. Install a valid one and reload."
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

    /// <summary>Performs the handshake with a client.</summary>
    /// <returns>Null if the client disconnected or the handshake failed. The failure is logged.</returns>
    public async ValueTask<TlsConnection?> OpenAsync(
        TlsIdentity identity,
        Stream transport,
        IPAddress? client,
        CancellationToken timeout
    )
    {
        try
        {
            return await TlsConnection.OpenAsync(transport, identity.Handshake, timeout);
        }
        catch (ClientRefusedException e)
        {
            // Throttled separately, so that plain HTTP health checks do not hide a rejected member.
            Refused(client, e.Message, ref _quietOnCertificatesUntil);
        }
        catch (AuthenticationException e)
        {
            Refused(client, e.InnerException?.Message ?? e.Message, ref _quietUntil);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            TlsLog.ClientLeft(logger, client, e.Message); // Typically a TCP-only health check, or a timeout.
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

/// <summary>Log messages about TLS on the REST API.</summary>
internal static partial class TlsLog
{
    [LoggerMessage(
        EventId = 5200,
        Level = LogLevel.Information,
        Message = "The REST API uses TLS with the certificate of serial number {Serial}, valid until {NotAfter:u}"
    )]
    public static partial void CertificateTaken(ILogger logger, string serial, DateTimeOffset notAfter);

    [LoggerMessage(
        EventId = 5201,
        Level = LogLevel.Error,
        Message = "The REST API keeps its previous TLS settings and certificate. If the TLS settings were changed, it also keeps its previous password and allowlist: {Problem}"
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
        Message = "restapi.ciphers = '{Ciphers}': only names of single ciphers are supported, such as ECDHE-RSA-AES256-GCM-SHA384; using the default ciphers"
    )]
    public static partial void CiphersNotUnderstood(ILogger logger, string ciphers);

    [LoggerMessage(
        EventId = 5204,
        Level = LogLevel.Warning,
        Message = "TLS handshake with {Client} failed: {Detail} (logged at most once a minute)"
    )]
    public static partial void ClientRefused(ILogger logger, IPAddress? client, string detail);

    [LoggerMessage(
        EventId = 5205,
        Level = LogLevel.Debug,
        Message = "{Client} disconnected during the TLS handshake: {Detail}"
    )]
    public static partial void ClientLeft(ILogger logger, IPAddress? client, string detail);
}
