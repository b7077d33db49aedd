using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Postgres.Tls;

/// <summary>
/// Sends all certificates in <c>sslcert</c> to the server, as libpq does. The server may not have the intermediate CA
/// certificates.
/// </summary>
internal static class ClientChain
{
    /// <param name="options">The TLS options, which already contain the client certificate and its key.</param>
    /// <param name="file">The path of the PEM file, or null if no client certificate is configured.</param>
    public static void Show(SslClientAuthenticationOptions options, string? file)
    {
        if (file is null || options.ClientCertificates is not [X509Certificate2 { HasPrivateKey: true } own, ..])
        {
            return;
        }

        var all = new X509Certificate2Collection();
        try
        {
            all.ImportFromPemFile(file);
        }
        catch (CryptographicException)
        {
            return; // The file has another format (PFX), from which only one certificate is used.
        }

        if (all.Count > 1)
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(own, all, offline: true);
        }
    }
}
