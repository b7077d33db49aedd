using Etcdserverpb;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>An etcd watch stream on a <see cref="GrpcNetChannel"/>.</summary>
internal sealed class GrpcNetWatch(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call) : IWatchStream
{
    private bool _hasUnread;

    /// <summary>Sends the request and waits for the first response.</summary>
    public async Task BeginAsync(WatchRequest request, CancellationToken cancel)
    {
        await call.RequestStream.WriteAsync(request, cancel).ConfigureAwait(false);
        _hasUnread = await call.ResponseStream.MoveNext(cancel).ConfigureAwait(false);
    }

    public async Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken stop)
    {
        try
        {
            var isThere = _hasUnread || await call.ResponseStream.MoveNext(stop).ConfigureAwait(false);
            _hasUnread = false;
            return isThere
                ? GrpcReply<WatchResponse>.Of(call.ResponseStream.Current)
                : GrpcReply<WatchResponse>.Failed(GrpcStatus.Broken("the server ended the watch"));
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            // This may be running inside a cancellation callback. Yield before the caller disposes token sources.
            await Task.Yield();
            stop.ThrowIfCancellationRequested();
            return GrpcReply<WatchResponse>.Failed(GrpcFailure.Status(e, timedOutAfter: null));
        }
    }

    public void Dispose() => call.Dispose();
}
