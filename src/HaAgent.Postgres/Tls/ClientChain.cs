using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Postgres.Tls;

/// <summary>
/// Sends all certificates in <c>sslcert</c> to the server, as libpq does. The server might lack the intermediate CA
/// certificates.
/// </summary>
internal static class ClientChain
{
    /// <summary>Adds the intermediate certificates from the file to the TLS options.</summary>
    /// <param name="options">The TLS options, which already contain the client certificate and its key.</param>
    /// <param name="file">The path of the PEM file, or null if no client certificate is configured.</param>
    public static void AddToHandshake(SslClientAuthenticationOptions options, string? file)
    {
        if (file is null || options.ClientCertificates is not [X509Certificate2 { HasPrivateKey: true } leaf, ..])
        {
            return;
        }

        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPemFile(file);
        }
        catch (CryptographicException)
        {
            return; // The file has another format (PFX), from which only one certificate is used.
        }

        if (certificates.Count > 1)
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(leaf, certificates, offline: true);
        }
    }
}
