using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tls;

/// <summary>A certificate with its private key and its intermediate certificates.</summary>
public sealed record CertificateWithKey(X509Certificate2 Certificate, X509Certificate2Collection Intermediates);

/// <summary>Loads certificates and keys from PEM files. Each error names the setting that refers to the file.</summary>
public static class PemFiles
{
    private const string EncryptedKeyHeader = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
    private const long MaxBytes = 16 << 20;

    /// <summary>Loads a certificate, its intermediates and its private key.</summary>
    /// <param name="section">The name of the configuration section, for error messages.</param>
    /// <param name="keyFile">The key file, or null if the key is in the certificate file.</param>
    /// <exception cref="ConfigurationException">A file is unreadable or invalid, or the key does not match.</exception>
    public static CertificateWithKey LoadCertificateWithKey(
        string section,
        string certificateFile,
        string? keyFile,
        string? password
    )
    {
        // Read each file only once. A file can be replaced at any moment, so two reads could return different
        // certificates.
        var certificatePem = ReadText($"{section}.certfile", certificateFile);
        var chain = Parse($"{section}.certfile", certificateFile, certificatePem);
        var (keySetting, keyPath) = keyFile is null
            ? ($"{section}.certfile", certificateFile)
            : ($"{section}.keyfile", keyFile);
        var keyPem = keyFile is null ? certificatePem : ReadText(keySetting, keyPath);
        var isEncrypted = keyPem.Contains(EncryptedKeyHeader, StringComparison.Ordinal);
        if (isEncrypted && password is null)
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                $"the private key is encrypted. Set its password in {section}.keyfile_password."
            );
        }

        if (keyPem.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                "the private key is encrypted in an old format. Convert it with openssl pkcs8 -topk8 -in OLD -out NEW."
            );
        }

        try
        {
            var certificate = isEncrypted
                ? X509Certificate2.CreateFromEncryptedPem(certificatePem, keyPem, password)
                : X509Certificate2.CreateFromPem(certificatePem, keyPem);
            chain.RemoveAt(0);
            return new CertificateWithKey(certificate, chain);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                isEncrypted
                    ? $"contains no private key that matches the certificate and can be decrypted with {section}.keyfile_password ({e.Message})"
                    : $"contains no private key that matches the certificate ({e.Message})"
            );
        }
    }

    /// <summary>Loads all certificates in a file.</summary>
    /// <exception cref="ConfigurationException">The file is unreadable or contains no certificate.</exception>
    public static X509Certificate2Collection LoadCertificates(string setting, string path) =>
        Parse(setting, path, ReadText(setting, path));

    private static X509Certificate2Collection Parse(string setting, string path, string pem)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(pem);
        }
        catch (CryptographicException e)
        {
            throw new ConfigurationException(setting, path, $"is not a PEM certificate: {e.Message}");
        }

        return certificates.Count > 0
            ? certificates
            : throw new ConfigurationException(
                setting,
                path,
                "contains no PEM certificate (-----BEGIN CERTIFICATE-----)."
            );
    }

    private static string ReadText(string setting, string path)
    {
        try
        {
            // Reading a FIFO or a device could block forever.
            if (File.Exists(path) && (!FileAccessChecks.IsRegularFile(path) || new FileInfo(path).Length > MaxBytes))
            {
                throw new ConfigurationException(setting, path, "is not a regular file of at most 16 MB.");
            }

            return File.ReadAllText(path);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new ConfigurationException(setting, path, $"the file cannot be read: {e.Message}");
        }
    }
}
