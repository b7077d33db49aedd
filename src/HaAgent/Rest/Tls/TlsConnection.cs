using System.Net.Security;
using System.Security.Authentication;

namespace HaAgent.Rest.Tls;

/// <summary>The client has no certificate, or an invalid one, and is refused. The message gives the reason.</summary>
internal sealed class ClientRefusedException(string message, Exception inner) : AuthenticationException(message, inner);

/// <summary>Remembers what was wrong with the client's certificate: the platform's exception does not tell.</summary>
internal sealed class ClientStream(Stream plain) : SslStream(plain, leaveInnerStreamOpen: false)
{
    public string? Refusal { get; set; }
}

/// <summary>An encrypted connection over the bytes of a plain one.</summary>
internal sealed class TlsConnection : IAsyncDisposable
{
    private readonly SslStream _stream;

    private TlsConnection(SslStream stream) => _stream = stream;

    /// <summary>The decrypted data.</summary>
    public Stream Stream => _stream;

    /// <summary>The client has shown a certificate, and it was found valid.</summary>
    public bool HasClientCertificate => _stream.RemoteCertificate is not null;

    /// <exception cref="ClientRefusedException">By its certificate.</exception>
    /// <exception cref="AuthenticationException">Client and server have no common protocol or cipher.</exception>
    /// <exception cref="IOException">The client went away.</exception>
    /// <exception cref="OperationCanceledException">It took too long, or the connection was aborted.</exception>
    public static async Task<TlsConnection> OpenAsync(
        Stream transport,
        SslServerAuthenticationOptions options,
        CancellationToken timeout
    )
    {
        var stream = new ClientStream(transport);
        try
        {
            await stream.AuthenticateAsServerAsync(options, timeout).ConfigureAwait(false);
            return new(stream);
        }
        catch (AuthenticationException e) when (stream.Refusal is not null)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new ClientRefusedException(stream.Refusal, e);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Sends the TLS close message first. Without it a client that reads to the end believes that the answer is incomplete.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await _stream.ShutdownAsync().ConfigureAwait(false);
        }
#pragma warning disable CA1031 // OpenSSL has exceptions of its own for a close message on a broken connection, some without a public name.
        catch (Exception)
#pragma warning restore CA1031
        {
            // The connection is gone already, or the client has sent nonsense. Nobody waits for the close message.
        }
        finally
        {
            await _stream.DisposeAsync().ConfigureAwait(false);
        }
    }
}
