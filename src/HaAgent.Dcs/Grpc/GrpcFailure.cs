using System.Globalization;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>Converts the exceptions of Grpc.Net.Client to <see cref="GrpcStatus"/> values.</summary>
internal static class GrpcFailure
{
    /// <summary>
    /// Returns whether the server or the network can cause this exception. Any other exception is a bug and must
    /// propagate.
    /// </summary>
    public static bool IsExpected(Exception e) =>
        e is RpcException or HttpRequestException or IOException or ObjectDisposedException;

    /// <summary>Converts an expected exception to a status.</summary>
    /// <param name="timedOutAfter">The timeout of the call if it has elapsed; otherwise null.</param>
    public static GrpcStatus ToStatus(Exception e, TimeSpan? timedOutAfter)
    {
        // A status that Grpc.Net.Client generates itself has a DebugException, or is Cancelled (for a response without
        // a status, or a closed channel). Any other status comes from the server.
        if (e is RpcException { Status: { DebugException: null, StatusCode: not StatusCode.Cancelled } status })
        {
            return new(status.StatusCode, status.Detail, GrpcOrigin.Server);
        }

        return timedOutAfter is { } timeout
            ? GrpcStatus.TimedOut(
                string.Create(CultureInfo.InvariantCulture, $"no answer within {timeout.TotalSeconds:0.0##} s")
            )
            : GrpcStatus.TransportError(DescribeCause(e));
    }

    // The innermost exception has the most specific message, such as "connection refused". If this process closed the
    // connection, that message is unhelpful, so a fixed text is used.
    private static string DescribeCause(Exception e) =>
        e switch
        {
            RpcException { Status: { DebugException: null } status } => status.Detail,
            RpcException { Status.DebugException: { } cause } => DescribeCause(cause),
            OperationCanceledException or ObjectDisposedException => "the connection was closed",
            { InnerException: { } inner and not ObjectDisposedException } => DescribeCause(inner),
            _ => e.Message,
        };
}
