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
    public static GrpcStatus Status(Exception e, TimeSpan? timedOutAfter)
    {
        // A status that Grpc.Net.Client generates itself has a DebugException, or is Cancelled (for a response without
        // a status, or a closed channel). Any other status comes from the server.
        if (e is RpcException { Status: { DebugException: null, StatusCode: not StatusCode.Cancelled } said })
        {
            return new(said.StatusCode, said.Detail, GrpcOrigin.Server);
        }

        return timedOutAfter is { } time
            ? GrpcStatus.TimedOut(
                string.Create(CultureInfo.InvariantCulture, $"no answer within {time.TotalSeconds:0.0##} s")
            )
            : GrpcStatus.Broken(Cause(e));
    }

    // The innermost exception has the most specific message, such as "connection refused", except when this process
    // closed the connection.
    private static string Cause(Exception e) =>
        e switch
        {
            RpcException { Status: { DebugException: null } said } => said.Detail,
            RpcException { Status.DebugException: { } cause } => Cause(cause),
            OperationCanceledException or ObjectDisposedException => "the connection was closed",
            { InnerException: { } inner and not ObjectDisposedException } => Cause(inner),
            _ => e.Message,
        };
}
