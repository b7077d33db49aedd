using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Configuration.Local;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Tls;

/// <summary>A certificate with its private key, and the intermediates that go with it.</summary>
public sealed record KeyedCertificate(X509Certificate2 Certificate, X509Certificate2Collection Intermediates);

/// <summary>Certificates and keys in PEM files that settings name; every mistake is one sentence with the setting.</summary>
public static class PemFiles
{
    private const string EncryptedKey = "-----BEGIN ENCRYPTED PRIVATE KEY-----";
    private const long MaxBytes = 16 << 20;

    /// <param name="section">Holds <c>certfile</c>, <c>keyfile</c> and <c>keyfile_password</c>.</param>
    /// <param name="keyFile">Null: the key is in the certificate's file.</param>
    /// <exception cref="ConfigurationException">A file that cannot be used.</exception>
    public static KeyedCertificate WithKey(string section, string certificateFile, string? keyFile, string? password)
    {
        // Each file once: it may be replaced at any moment.
        var certificatePem = ReadText($"{section}.certfile", certificateFile);
        var all = Parse($"{section}.certfile", certificateFile, certificatePem);
        var (keySetting, keyPath) = keyFile is null
            ? ($"{section}.certfile", certificateFile)
            : ($"{section}.keyfile", keyFile);
        var keyPem = keyFile is null ? certificatePem : ReadText(keySetting, keyPath);
        var isEncrypted = keyPem.Contains(EncryptedKey, StringComparison.Ordinal);
        if (isEncrypted && password is null)
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                $"the private key is encrypted. Give its password in {section}.keyfile_password."
            );
        }

        if (keyPem.Contains("Proc-Type: 4,ENCRYPTED", StringComparison.Ordinal))
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                "the private key is encrypted in an old format. Convert it: openssl pkcs8 -topk8 -in OLD -out NEW."
            );
        }

        try
        {
            var certificate = isEncrypted
                ? X509Certificate2.CreateFromEncryptedPem(certificatePem, keyPem, password)
                : X509Certificate2.CreateFromPem(certificatePem, keyPem);
            all.RemoveAt(0);
            return new(certificate, all);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new ConfigurationException(
                keySetting,
                keyPath,
                isEncrypted
                    ? $"holds no private key that belongs to the certificate and that {section}.keyfile_password opens ({e.Message})"
                    : $"holds no private key that belongs to the certificate ({e.Message})"
            );
        }
    }

    /// <exception cref="ConfigurationException">The file cannot be read, or holds none.</exception>
    public static X509Certificate2Collection Certificates(string setting, string path) =>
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
                "holds no PEM certificate (-----BEGIN CERTIFICATE-----)."
            );
    }

    private static string ReadText(string setting, string path)
    {
        try
        {
            // Reading a FIFO or a device might never end.
            if (File.Exists(path) && (!UnixFile.IsRegular(path) || new FileInfo(path).Length > MaxBytes))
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
