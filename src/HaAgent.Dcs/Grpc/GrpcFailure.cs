using Grpc.Core;
using HaAgent.Model.Formats;
using HaAgent.Platform.Network;

namespace HaAgent.Dcs.Grpc;

/// <summary>Converts the exceptions of Grpc.Net.Client to <see cref="GrpcStatus"/> values.</summary>
internal static class GrpcFailure
{
    /// <summary>
    /// Returns whether the exception is a normal failure of a call: a server error, a network error or a closed
    /// channel.
    /// </summary>
    /// <remarks>Any other exception is a bug and must propagate.</remarks>
    public static bool IsExpected(Exception e) =>
        e is RpcException or HttpRequestException or IOException or ObjectDisposedException;

    /// <summary>Converts an expected exception to a status.</summary>
    /// <param name="timedOutAfter">The timeout of the call if it has elapsed; otherwise null.</param>
    /// <param name="usesTls">Whether the connection uses TLS.</param>
    public static GrpcStatus ToStatus(Exception e, TimeSpan? timedOutAfter, bool usesTls = false)
    {
        if (e is RpcException failure && IsFromServer(failure.Status))
        {
            return new(failure.Status.StatusCode, failure.Status.Detail, GrpcOrigin.Server);
        }

        if (timedOutAfter is { } timeout)
        {
            return GrpcStatus.TimedOut($"no response within {timeout.TotalSeconds:0.0##} s");
        }

        var cause = FindCause(e);
        if (TlsErrorText.TryDescribe(cause) is { } tlsError)
        {
            var isClientRejected =
                tlsError.Contains("TLS alert", StringComparison.Ordinal)
                && tlsError.Contains("certificate", StringComparison.Ordinal);
            var hint = isClientRejected ? " (check cert and key)" : "";
            return GrpcStatus.TransportError($"TLS failed: {tlsError}{hint}") with { IsTlsFailure = true };
        }

        return cause switch
        {
            HostLookupException => GrpcStatus.TransportError(cause.Message) with { IsDnsFailure = true },
            OperationCanceledException or ObjectDisposedException => ClosedByClient,
            RpcException { Status.Detail: "gRPC call disposed." } => ClosedByClient,
            _ when cause.Message.Contains("HTTP/2 handshake", StringComparison.Ordinal) => DescribeEarlyClose(usesTls),
            HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded } => GrpcStatus.TransportError(
                "the server closed the connection"
            ),
            RpcException rpc => GrpcStatus.TransportError(rpc.Status.Detail),
            _ => GrpcStatus.TransportError(cause.Message),
        };
    }

    private static GrpcStatus ClosedByClient =>
        GrpcStatus.TransportError("the connection was closed") with
        {
            IsCausedByClient = true,
        };

    // In TLS 1.3, the server checks the client certificate after the client has finished its handshake. If the server
    // rejects the certificate, the client therefore sees only that the connection ends before the first HTTP/2 frame.
    private static GrpcStatus DescribeEarlyClose(bool usesTls)
    {
        var message = usesTls
            ? "the server closed the connection after the TLS handshake; it may require a client certificate or "
                + "reject the configured one (check cert and key)"
            : "the server did not respond with HTTP/2; it may not be etcd, or may require TLS (protocol: https)";
        return GrpcStatus.TransportError(message) with { IsTlsFailure = usesTls };
    }

    // Returns the innermost exception, which has the most specific message, such as "connection refused". The search
    // stops at a cancellation or a disposal: this process closed the connection, so the inner messages are unhelpful.
    private static Exception FindCause(Exception e) =>
        e switch
        {
            RpcException { Status.DebugException: { } cause } => FindCause(cause),
            RpcException or OperationCanceledException or ObjectDisposedException => e,
            { InnerException: { } inner and not ObjectDisposedException } => FindCause(inner),
            _ => e,
        };

    /// <summary>
    /// A status that Grpc.Net.Client generates itself either has a DebugException or has the code Cancelled, which the
    /// library uses for a response without a status and for a closed channel. Any other status comes from the server.
    /// </summary>
    private static bool IsFromServer(Status status) =>
        status.DebugException is null && status.StatusCode != StatusCode.Cancelled;
}
