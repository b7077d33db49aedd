using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Platform.Http;

/// <summary>Another member is reachable, but the TLS connection to it failed. The message gives the reason.</summary>
public sealed class PeerTlsException(string message, Exception? inner) : IOException(message, inner)
{
    /// <summary>The fingerprint of the server's key, if the only fault is that another key is pinned.</summary>
    public string? UnpinnedKey { get; init; }

    /// <summary>
    /// Returns the first <see cref="PeerTlsException"/> among an exception and its inner exceptions; null if there is
    /// none.
    /// </summary>
    public static PeerTlsException? Find(Exception? failure)
    {
        while (failure is not (null or PeerTlsException))
        {
            failure = failure.InnerException;
        }

        return failure as PeerTlsException;
    }

    /// <summary>
    /// Describes why a certificate was rejected. The description quotes only the serial number, because the other
    /// fields of the certificate are untrusted text.
    /// </summary>
    public static string DescribeRejection(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is null)
        {
            return "no certificate was presented";
        }

        var errors = (chain?.ChainStatus ?? [])
            .Select(status => status.StatusInformation.Trim())
            .Where(text => text.Length > 0)
            .Distinct();
        var serial = certificate.GetSerialNumberString();
        return $"the certificate with serial number {serial} is not accepted: {string.Join("; ", errors)}";
    }
}
