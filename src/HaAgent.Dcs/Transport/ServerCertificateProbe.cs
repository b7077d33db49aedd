using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Dcs.Transport;

/// <summary>Finds out when the certificate of a DCS server expires, even if it has expired already.</summary>
internal static class ServerCertificateProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    /// <summary>Performs a TLS handshake and sends nothing else.</summary>
    /// <returns>Null if the URL does not use TLS, or if the server presents no certificate in time.</returns>
    public static async Task<DateTimeOffset?> GetExpiryAsync(
        Uri url,
        SslClientAuthenticationOptions? tls,
        TimeProvider clock
    )
    {
        if (url.Scheme != Uri.UriSchemeHttps)
        {
            return null;
        }

        DateTimeOffset? expiry = null;
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = url.DnsSafeHost,
            ClientCertificateContext = tls?.ClientCertificateContext,
            CertificateChainPolicy = tls?.CertificateChainPolicy?.Clone(),
            RemoteCertificateValidationCallback = (_, certificate, _, errors) =>
            {
                expiry = (certificate as X509Certificate2)?.NotAfter.ToUniversalTime();
                return errors == SslPolicyErrors.None;
            },
        };
        try
        {
            using var deadline = new CancellationTokenSource(Timeout, clock);
            using var client = new TcpClient();
            await client.ConnectAsync(url.DnsSafeHost, url.Port, deadline.Token);
            await using var stream = new SslStream(client.GetStream());
            await stream.AuthenticateAsClientAsync(options, deadline.Token);
            return expiry;
        }
        catch (Exception e)
            when (e is SocketException or IOException or AuthenticationException or OperationCanceledException)
        {
            return expiry;
        }
    }
}
