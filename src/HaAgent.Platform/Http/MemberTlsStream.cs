using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using HaAgent.Model.Formats;

namespace HaAgent.Platform.Http;

/// <summary>
/// A TLS connection to another member. Throws <see cref="PeerTlsException"/> for TLS failures, so that callers can
/// distinguish them from a member that is down.
/// </summary>
public sealed class MemberTlsStream : SslStream
{
    private const string Remedy =
        "Put the CA that signs that member's restapi.certfile into ctl.cacert, renew the member's "
        + "certificate, or check whether a different server listens at the member's address";

    private bool _hasReceivedData;

    private MemberTlsStream(Stream plain)
        : base(plain, leaveInnerStreamOpen: false) { }

    /// <summary>Performs the client side of the handshake.</summary>
    /// <param name="options">The client certificate and the rules for validating the server certificate.</param>
    /// <exception cref="PeerTlsException">The server responds, but the handshake fails.</exception>
    /// <exception cref="IOException">
    /// The connection was closed. That does not prove that the member is alive, because a proxy may have accepted the
    /// connection.
    /// </exception>
    public static async Task<MemberTlsStream> OpenAsync(
        Stream plain,
        string host,
        SslClientAuthenticationOptions options,
        CancellationToken cancellationToken
    )
    {
        string? rejection = null;
        var stream = new MemberTlsStream(plain);
        try
        {
            var handshake = new SslClientAuthenticationOptions
            {
                TargetHost = options.TargetHost ?? host,
                ClientCertificateContext = options.ClientCertificateContext,
                CertificateChainPolicy = options.CertificateChainPolicy,
                RemoteCertificateValidationCallback = ValidateServer,
            };
            await stream.AuthenticateAsClientAsync(handshake, cancellationToken).ConfigureAwait(false);
            return stream;
        }
        catch (AuthenticationException e)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw new PeerTlsException(rejection ?? TlsErrorText.Describe(e), e);
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        bool ValidateServer(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            var isAccepted = options.RemoteCertificateValidationCallback?.Invoke(sender, certificate, chain, errors)
                ?? errors == SslPolicyErrors.None;
            var cause =
                errors == SslPolicyErrors.RemoteCertificateNameMismatch
                    ? $"the certificate does not match {options.TargetHost ?? "the host name in api_url"}"
                    : $"{PeerTlsException.DescribeRejection(certificate, chain)}. {Remedy}";
            rejection = isAccepted ? null : cause;
            return isAccepted;
        }
    }

    /// <remarks>
    /// In TLS 1.3, the client completes its handshake before the server has checked the client certificate. A rejection
    /// therefore arrives in place of the first response, as an alert or as a closed connection.
    /// </remarks>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            var read = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            if (read == 0 && !buffer.IsEmpty && !_hasReceivedData)
            {
                throw new EndOfStreamException("the member closed the connection");
            }

            _hasReceivedData |= read > 0;
            return read;
        }
        catch (IOException e) when (!_hasReceivedData)
        {
            throw CreateRejectedException(e);
        }
    }

    /// <remarks>
    /// The server may reject the client certificate and close the connection before the request is sent.
    /// </remarks>
    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer,
        CancellationToken cancellationToken = default
    )
    {
        try
        {
            await base.WriteAsync(buffer, cancellationToken).ConfigureAwait(false);
        }
        catch (IOException e) when (!_hasReceivedData)
        {
            throw CreateRejectedException(e);
        }
    }

    private static PeerTlsException CreateRejectedException(IOException e) =>
        new($"no response after the handshake ({TlsErrorText.Describe(e)}); the member may not accept ctl.certfile", e);
}
