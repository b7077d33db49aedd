using Etcdserverpb;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>A unary method of the etcd API.</summary>
/// <param name="Call">Invokes the method through the generated client.</param>
/// <param name="GetHeader">
/// Returns the response header, which contains the cluster ID, the member ID and the Raft term.
/// </param>
internal sealed record GrpcMethod<TRequest, TResponse>(
    Func<CallInvoker, TRequest, CallOptions, AsyncUnaryCall<TResponse>> Call,
    Func<TResponse, ResponseHeader?> GetHeader
)
    where TRequest : class
    where TResponse : class;

/// <summary>The timeout and the credentials of one call.</summary>
/// <param name="Timeout">
/// When this time has elapsed, the HTTP/2 stream is reset and the call fails with <see cref="GrpcOrigin.Deadline"/>.
/// </param>
/// <param name="Token">The etcd auth token; null for none.</param>
internal readonly record struct GrpcCallOptions(TimeSpan Timeout, string? Token);

/// <summary>A gRPC connection to one etcd server. The simulator has its own implementation.</summary>
/// <remarks>
/// Failures, including connection errors and timeouts, are returned as a status.
/// <see cref="OperationCanceledException"/> means that the caller canceled. Disposing the channel ends all calls and
/// closes the connection.
/// </remarks>
internal interface IGrpcChannel : IDisposable
{
    /// <summary>Sends one request and waits for the response.</summary>
    Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
        where TRequest : class
        where TResponse : class;

    /// <summary>Opens a watch and waits for its first response. The timeout applies only to this wait.</summary>
    Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    );
}

/// <summary>An open watch stream. Reads must not overlap.</summary>
internal interface IWatchStream : IDisposable
{
    /// <summary>
    /// Waits for the next response, without a timeout. The first call returns the response that confirmed the watch.
    /// Returns an error status if the stream has ended.
    /// </summary>
    Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken cancellationToken);
}
