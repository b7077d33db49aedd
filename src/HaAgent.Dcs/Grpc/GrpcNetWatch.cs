using Etcdserverpb;
using Grpc.Core;

namespace HaAgent.Dcs.Grpc;

/// <summary>An etcd watch stream on a <see cref="GrpcNetChannel"/>.</summary>
internal sealed class GrpcNetWatch(AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call) : IWatchStream
{
    private bool _hasUnreadResponse;

    /// <summary>Sends the request and waits for the first response.</summary>
    public async Task BeginAsync(WatchRequest request, CancellationToken cancellationToken)
    {
        await call.RequestStream.WriteAsync(request, cancellationToken).ConfigureAwait(false);
        _hasUnreadResponse = await call.ResponseStream.MoveNext(cancellationToken).ConfigureAwait(false);
    }

    public async Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            var hasResponse =
                _hasUnreadResponse || await call.ResponseStream.MoveNext(cancellationToken).ConfigureAwait(false);
            _hasUnreadResponse = false;
            return hasResponse
                ? GrpcReply<WatchResponse>.Success(call.ResponseStream.Current)
                : GrpcReply<WatchResponse>.Failed(GrpcStatus.TransportError("the server ended the watch"));
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            // This code may be running inside a cancellation callback, where disposing a token source can deadlock.
            // Yield to leave the callback before the caller disposes its token sources.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
            return GrpcFailure.ToStatus(e, timedOutAfter: null);
        }
    }

    public void Dispose() => call.Dispose();
}
