using System.Net.Security;
using System.Security.Authentication;

namespace HaAgent.Rest.Tls;

/// <summary>The client certificate is missing or invalid. The message gives the reason.</summary>
internal sealed class ClientCertificateException(string message, Exception inner)
    : AuthenticationException(message, inner);

/// <summary>
/// An <see cref="SslStream"/> that records why the client certificate was rejected, because the .NET exception does not
/// include the reason.
/// </summary>
internal sealed class ServerSideSslStream(Stream plain) : SslStream(plain, leaveInnerStreamOpen: false)
{
    public string? RejectionReason { get; set; }
}

/// <summary>The server side of a TLS connection.</summary>
internal sealed class TlsConnection : IAsyncDisposable
{
    private readonly SslStream _stream;

    private TlsConnection(SslStream stream) => _stream = stream;

    /// <summary>The stream that carries the plaintext in both directions.</summary>
    public Stream Stream => _stream;

    /// <summary>Whether the client has presented a valid certificate.</summary>
    public bool HasClientCertificate => _stream.RemoteCertificate is not null;

    /// <summary>Performs the server side of the handshake.</summary>
    /// <exception cref="ClientCertificateException">The client certificate was rejected.</exception>
    /// <exception cref="AuthenticationException">
    /// The handshake failed for another reason, for example because client and server have no common protocol or
    /// cipher.
    /// </exception>
    /// <exception cref="IOException">The client disconnected.</exception>
    /// <exception cref="OperationCanceledException">The handshake timed out, or the connection was aborted.</exception>
    public static async Task<TlsConnection> OpenAsync(
        Stream transport,
        SslServerAuthenticationOptions options,
        CancellationToken cancellationToken
    )
    {
        var stream = new ServerSideSslStream(transport);
        try
        {
            await stream.AuthenticateAsServerAsync(options, cancellationToken);
            return new TlsConnection(stream);
        }
        catch (AuthenticationException e) when (stream.RejectionReason is not null)
        {
            await stream.DisposeAsync();
            throw new ClientCertificateException(stream.RejectionReason, e);
        }
        catch
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Sends close_notify and closes the stream. Without close_notify, a client that reads until the end of the stream
    /// treats the response as truncated.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await _stream.ShutdownAsync();
        }
#pragma warning disable CA1031 // On a broken connection, OpenSSL throws exception types that are not public.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The connection is already broken, so the client is not waiting for close_notify.
        }
        finally
        {
            await _stream.DisposeAsync();
        }
    }
}
