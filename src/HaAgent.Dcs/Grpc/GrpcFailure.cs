using System.Globalization;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>The exceptions of Grpc.Net.Client as statuses.</summary>
internal static class GrpcFailure
{
    /// <summary>Failures that another host or the network can cause at any time. All others are mistakes in this program and must be seen.</summary>
    public static bool IsExpected(Exception e) =>
        e is RpcException or HttpRequestException or IOException or ObjectDisposedException;

    /// <param name="timedOutAfter">Null as long as our own deadline has not passed.</param>
    public static GrpcStatus Status(Exception e, TimeSpan? timedOutAfter)
    {
        // What the library has to say itself has an exception behind it, or is "cancelled": for a reply without a status, and a closed channel.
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

    // The innermost message says what is wrong (refused, a certificate). But not when we closed the connection ourselves.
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
