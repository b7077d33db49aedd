using System.Net.Security;
using System.Security.Authentication;

namespace HaAgent.Rest.Tls;

/// <summary>An encrypted connection to another member, which tells a fault of TLS (<see cref="TlsFault"/>) from a member that is gone.</summary>
internal sealed class MemberStream : SslStream
{
    private const string Remedy =
        "Put the CA that signs this member's restapi.certfile into ctl.cacert, renew that "
        + "certificate, or find out which other server answers at its address";

    private bool _hasAnswered;

    private MemberStream(Stream plain)
        : base(plain, leaveInnerStreamOpen: false) { }

    /// <param name="shared">Which certificates are accepted, and which one is shown.</param>
    /// <exception cref="TlsFault">The other side answers, but no encrypted connection is possible.</exception>
    /// <exception cref="IOException">It went away or was never there: another program may accept connections at its address.</exception>
    public static async Task<MemberStream> OpenAsync(
        Stream plain,
        string host,
        SslClientAuthenticationOptions shared,
        CancellationToken stop
    )
    {
        string? verdict = null;
        var stream = new MemberStream(plain);
        try
        {
            await stream
                .AuthenticateAsClientAsync(
                    new()
                    {
                        TargetHost = host,
                        ClientCertificateContext = shared.ClientCertificateContext,
                        CertificateChainPolicy = shared.CertificateChainPolicy,
                        RemoteCertificateValidationCallback = (sender, certificate, chain, errors) =>
                        {
                            var accepted = shared.RemoteCertificateValidationCallback?.Invoke(
                                sender,
                                certificate,
                                chain,
                                errors
                            )
                                ?? errors == SslPolicyErrors.None;
                            verdict = accepted ? null : $"{TlsFault.Of(certificate, chain)}. {Remedy}";
                            return accepted;
                        },
                    },
                    stop
                )
                .ConfigureAwait(false);
            return stream;
        }
        catch (AuthenticationException e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new TlsFault(verdict ?? e.InnerException?.Message ?? e.Message, e);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <remarks>
    /// In TLS 1.3 the client's handshake ends before the server has checked the client's certificate. A refusal comes instead of the first
    /// answer, as an alert or as the end of the connection.
    /// </remarks>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            var read = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            if (read == 0 && !buffer.IsEmpty && !_hasAnswered)
            {
                throw new EndOfStreamException("it ended the connection");
            }

            _hasAnswered |= read > 0;
            return read;
        }
        catch (IOException e) when (!_hasAnswered)
        {
            throw Unanswered(e);
        }
    }

    /// <remarks>The end may have come before the request has left.</remarks>
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            await base.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException e) when (!_hasAnswered)
        {
            throw Unanswered(e);
        }
    }

    private static TlsFault Unanswered(IOException e) =>
        new(
            $"it answers nothing after the handshake ({e.InnerException?.Message ?? e.Message}); it may want another certificate than ctl.certfile",
            e
        );
}
