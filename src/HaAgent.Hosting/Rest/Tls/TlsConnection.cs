using System.Net.Security;

namespace HaAgent.Hosting.Rest.Tls;

/// <summary>The server side of a TLS connection.</summary>
internal sealed class TlsConnection(Stream transport) : SslStream(transport)
{
    /// <summary>Why the client certificate was rejected. The exception of the handshake does not say.</summary>
    public string? RejectionReason { get; set; }

    /// <summary>Sends close_notify, without which OpenSSL reports a truncation, and closes the stream.</summary>
    public async Task CloseAsync()
    {
        try
        {
            await ShutdownAsync();
        }
        catch (Exception)
        {
            // The connection is already broken. The types of these exceptions are not public.
        }

        await DisposeAsync();
    }
}
