using Etcdserverpb;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>A method of etcd's API that is given one message and answers with one.</summary>
/// <param name="Call">How the generated client calls it.</param>
/// <param name="Header">Every answer says which member of which cluster gave it, and in which raft term.</param>
internal sealed record GrpcMethod<TRequest, TResponse>(
    Func<CallInvoker, TRequest, CallOptions, AsyncUnaryCall<TResponse>> Call,
    Func<TResponse, ResponseHeader?> Header
)
    where TRequest : class
    where TResponse : class;

/// <summary>What a call carries besides its message.</summary>
/// <param name="Timeout">From now; when it passes, the HTTP/2 stream is reset and the status is our own deadline's.</param>
/// <param name="Token">etcd's auth token; null for none.</param>
internal readonly record struct GrpcCall(TimeSpan Timeout, string? Token);

/// <summary>One connection to one server. This interface hides the library that speaks gRPC.</summary>
/// <remarks>
/// Statuses are values, a broken connection and a passed deadline among them. <see cref="OperationCanceledException"/> means
/// that <c>stop</c> was signalled. Disposing ends every call and closes the connection.
/// </remarks>
internal interface IGrpcChannel : IDisposable
{
    /// <summary>Sends one message and gets one back.</summary>
    Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCall call,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class;

    /// <summary>Opens a watch and waits for its first answer, at most the call's time.</summary>
    Task<GrpcReply<IWatchStream>> WatchAsync(WatchRequest request, GrpcCall call, CancellationToken stop);
}

/// <summary>An open watch. One reader at a time.</summary>
internal interface IWatchStream : IDisposable
{
    /// <summary>The next answer, the first one included, without any deadline; a status when the stream has ended.</summary>
    Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken stop);
}
