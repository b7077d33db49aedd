using System.Security.Cryptography.X509Certificates;

namespace HaAgent.Rest.Tls;

/// <summary>The other side answers, but no encrypted connection with it is possible. The message gives the reason.</summary>
internal sealed class TlsFault(string message, Exception inner) : IOException(message, inner)
{
    /// <summary>Where the platform's client has wrapped one. Null: it failed for another reason.</summary>
    public static TlsFault? In(Exception? failure)
    {
        while (failure is not (null or TlsFault))
        {
            failure = failure.InnerException;
        }

        return failure as TlsFault;
    }

    /// <summary>Why a certificate was not accepted. Of its own words only the number is repeated: anybody may have written them.</summary>
    public static string Of(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is null)
        {
            return "no certificate was shown";
        }

        var faults = (chain?.ChainStatus ?? [])
            .Select(status => status.StatusInformation.Trim())
            .Where(text => text.Length > 0)
            .Distinct();
        return $"the certificate of serial number {certificate.GetSerialNumberString()} is not accepted: {string.Join("; ", faults)}";
    }
}
