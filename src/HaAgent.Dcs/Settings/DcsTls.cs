using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Dcs.Settings;

/// <summary>Creates the TLS options for connections to the DCS from the PEM files in its section.</summary>
internal static class DcsTls
{
    private const long MaxBytes = 16 << 20;

    /// <summary>
    /// Creates TLS options that verify the server's certificate and present the client certificate, if there is one.
    /// If <c>cacert</c> is not set, the system's trust store is used.
    /// </summary>
    /// <exception cref="HaAgent.Core.Settings.ConfigurationException">A file is unreadable or malformed.</exception>
    public static SslClientAuthenticationOptions CreateOptions(DcsSection settings)
    {
        var options = new SslClientAuthenticationOptions
        {
            CertificateRevocationCheckMode = X509RevocationMode.NoCheck,
        };
        if (LoadCaCertificates(settings, "cacert") is { } caCertificates)
        {
            options.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
                DisableCertificateDownloads = true,
            };
            options.CertificateChainPolicy.CustomTrustStore.AddRange(caCertificates);
            options.CertificateChainPolicy.ExtraStore.AddRange(caCertificates);
        }

        if (LoadClientCertificate(settings) is { } clientCertificate)
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(
                clientCertificate,
                LoadClientChain(settings),
                offline: true
            );
        }

        return options;
    }

    /// <summary>
    /// Loads the trusted CA certificates. Returns null if the setting <paramref name="name"/> is not set.
    /// </summary>
    private static X509Certificate2Collection? LoadCaCertificates(DcsSection settings, string name)
    {
        if (settings.GetText(name) is not { } path)
        {
            return null;
        }

        var authorities = LoadCertificates(settings, name, path);
        return authorities.Count > 0
            ? authorities
            : throw settings.CreateError(name, "contains no PEM certificate (-----BEGIN CERTIFICATE-----).");
    }

    /// <summary>
    /// Loads the client certificate with its private key, which is in the <c>key</c> file or else in the <c>cert</c>
    /// file. Returns null if <c>cert</c> is not set.
    /// </summary>
    private static X509Certificate2? LoadClientCertificate(DcsSection settings)
    {
        if (settings.GetText("cert") is not { } path)
        {
            return settings.GetText("key") is null
                ? null
                : throw settings.CreateError("key", "has no effect without cert. Set both.");
        }

        var keySetting = settings.GetText("key") is null ? "cert" : "key";
        var keyPath = settings.GetText("key") ?? path;
        var certificatePem = ReadText(settings, "cert", path);
        var keyPem = ReadText(settings, keySetting, keyPath);
        try
        {
            return X509Certificate2.CreateFromPem(certificatePem, keyPem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw settings.CreateError(
                keySetting,
                $"is not a PEM certificate with its unencrypted private key: {e.Message}"
            );
        }
    }

    /// <summary>
    /// Loads the intermediate certificates that follow the client certificate in the <c>cert</c> file. Returns null if
    /// <c>cert</c> is not set.
    /// </summary>
    private static X509Certificate2Collection? LoadClientChain(DcsSection settings)
    {
        if (settings.GetText("cert") is not { } path)
        {
            return null;
        }

        var all = LoadCertificates(settings, "cert", path);
        if (all.Count > 0)
        {
            all.RemoveAt(0);
        }

        return all;
    }

    private static X509Certificate2Collection LoadCertificates(DcsSection settings, string name, string path)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(ReadText(settings, name, path));
        }
        catch (CryptographicException e)
        {
            throw settings.CreateError(name, $"is not a PEM certificate: {e.Message}");
        }

        return certificates;
    }

    private static string ReadText(DcsSection settings, string name, string path)
    {
        try
        {
            // Reading a FIFO or a device could block forever. Both report a length of zero, so the length check rejects
            // them.
            var file = (FileInfo?)File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
            return file.Length is > 0 and <= MaxBytes
                ? File.ReadAllText(path)
                : throw settings.CreateError(name, "is empty, or not a regular file of at most 16 MB.");
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw settings.CreateError(name, $"the file cannot be read: {e.Message}");
        }
    }
}
