using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Platform.Network;

namespace HaAgent.HostSetup.Certificates;

/// <summary>Creates connections that trust only the cluster's CA, and bypass any proxy.</summary>
internal static class ClusterTls
{
    /// <param name="clientPem">The client's certificate with its chain and its key; null for none.</param>
    public static SocketsHttpHandler CreateHandler(string trustedPem, string? clientPem = null) =>
        new()
        {
            UseProxy = false,
            AllowAutoRedirect = false,
            ConnectTimeout = TimeSpan.FromSeconds(5),
            SslOptions =
            {
                CertificateChainPolicy = PemFiles.CreateChainPolicy(Import(trustedPem)),
                ClientCertificateContext = clientPem is null ? null : CreateContext(clientPem),
            },
        };

    private static SslStreamCertificateContext CreateContext(string pem) =>
        SslStreamCertificateContext.Create(X509Certificate2.CreateFromPem(pem, pem), Import(pem), offline: true);

    private static X509Certificate2Collection Import(string pem)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(pem);
        return certificates;
    }
}
