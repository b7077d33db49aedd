using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Dcs.Etcd;

/// <summary>Loads the PEM files that the etcd section of the configuration refers to.</summary>
internal static class EtcdCertificates
{
    private const long MaxBytes = 16 << 20;

    /// <summary>
    /// Loads the trusted CA certificates. Returns null if the setting <paramref name="name"/> is not set.
    /// </summary>
    public static X509Certificate2Collection? Authorities(EtcdOptionsReader settings, string name)
    {
        if (settings.Text(name) is not { } path)
        {
            return null;
        }

        var authorities = Load(settings, name, path);
        return authorities.Count > 0
            ? authorities
            : throw settings.Bad(name, "contains no PEM certificate (-----BEGIN CERTIFICATE-----).");
    }

    /// <summary>
    /// Loads the client certificate with its private key, which is in the <c>key</c> file or else in the <c>cert</c>
    /// file. Returns null if <c>cert</c> is not set.
    /// </summary>
    public static X509Certificate2? Client(EtcdOptionsReader settings)
    {
        if (settings.Text("cert") is not { } path)
        {
            return settings.Text("key") is null
                ? null
                : throw settings.Bad("key", "has no effect without cert. Set both.");
        }

        var keySetting = settings.Text("key") is null ? "cert" : "key";
        var keyPath = settings.Text("key") ?? path;
        var certificatePem = ReadText(settings, "cert", path);
        var keyPem = ReadText(settings, keySetting, keyPath);
        try
        {
            return X509Certificate2.CreateFromPem(certificatePem, keyPem);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw settings.Bad(keySetting, $"is not a PEM certificate with its unencrypted private key: {e.Message}");
        }
    }

    /// <summary>
    /// Loads the intermediate certificates that follow the client certificate in the <c>cert</c> file.
    /// </summary>
    public static X509Certificate2Collection? Chain(EtcdOptionsReader settings)
    {
        if (settings.Text("cert") is not { } path)
        {
            return null;
        }

        var all = Load(settings, "cert", path);
        if (all.Count > 0)
        {
            all.RemoveAt(0);
        }

        return all;
    }

    private static X509Certificate2Collection Load(EtcdOptionsReader settings, string name, string path)
    {
        var certificates = new X509Certificate2Collection();
        try
        {
            certificates.ImportFromPem(ReadText(settings, name, path));
        }
        catch (CryptographicException e)
        {
            throw settings.Bad(name, $"is not a PEM certificate: {e.Message}");
        }

        return certificates;
    }

    private static string ReadText(EtcdOptionsReader settings, string name, string path)
    {
        try
        {
            // Reading a FIFO or a device could block forever. Both report a length of zero.
            var file = (FileInfo?)File.ResolveLinkTarget(path, returnFinalTarget: true) ?? new FileInfo(path);
            return file.Length is > 0 and <= MaxBytes
                ? File.ReadAllText(path)
                : throw settings.Bad(name, "is empty, or not a regular file of at most 16 MB.");
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw settings.Bad(name, $"the file cannot be read: {e.Message}");
        }
    }
}
