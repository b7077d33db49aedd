using System.Globalization;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace HaAgent.Dcs.Grpc;

/// <summary>A channel of Grpc.Net.Client to one server. It neither calls twice nor chooses another server by itself.</summary>
internal sealed class GrpcNetChannel : IGrpcChannel
{
    /// <summary>Bytes. All keys of a cluster are some kilobytes; a much larger answer is not from a cluster of ours.</summary>
    private const int LargestMessage = 64 * 1024 * 1024;

    private readonly GrpcChannel _channel;
    private readonly CallInvoker _invoker;
    private readonly TimeProvider _clock;

    /// <param name="clock">Counts how long calls may take.</param>
    public GrpcNetChannel(Uri server, HttpMessageHandler handler, TimeProvider clock)
    {
        _clock = clock;
        _channel = GrpcChannel.ForAddress(
            server,
            new()
            {
                // With a client instead of a handler, the library does not use its own load balancing and does not wait before it connects again.
                HttpClient = new(new GrpcHandler(handler)) { Timeout = Timeout.InfiniteTimeSpan },
                DisposeHttpClient = true,
                MaxReceiveMessageSize = LargestMessage,
            }
        );
        _invoker = _channel.CreateCallInvoker();
    }

    public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCall call,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class
    {
        using var deadline = new CancellationTokenSource(Positive(call.Timeout), _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        try
        {
            var headers = Headers(call);
            headers.Add(
                GrpcHandler.TimeoutKey,
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"{(long)Math.Ceiling(Positive(call.Timeout).TotalMilliseconds)}m"
                )
            );
            return GrpcReply<TResponse>.Of(
                await method
                    .Call(_invoker, request, new(headers, cancellationToken: either.Token))
                    .ConfigureAwait(false)
            );
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            await Task.Yield(); // leave the stack of the code that cancelled: the next lines dispose tokens
            stop.ThrowIfCancellationRequested();
            return GrpcReply<TResponse>.Failed(
                GrpcFailure.Status(e, deadline.IsCancellationRequested ? call.Timeout : null)
            );
        }
    }

    public async Task<GrpcReply<IWatchStream>> WatchAsync(WatchRequest request, GrpcCall call, CancellationToken stop)
    {
        using var deadline = new CancellationTokenSource(Positive(call.Timeout), _clock);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, deadline.Token);
        GrpcNetWatch? watch = null;
        try
        {
            // Neither token belongs to the watch, which continues after this call.
            watch = new(
                new Watch.WatchClient(_invoker).Watch(Headers(call), cancellationToken: CancellationToken.None)
            );
            await watch.BeginAsync(request, either.Token).ConfigureAwait(false);
            return GrpcReply<IWatchStream>.Of(watch);
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            await Task.Yield();
            watch?.Dispose();
            stop.ThrowIfCancellationRequested();
            return GrpcReply<IWatchStream>.Failed(
                GrpcFailure.Status(e, deadline.IsCancellationRequested ? call.Timeout : null)
            );
        }
    }

    public void Dispose() => _channel.Dispose();

    // A timer of zero is allowed and a negative one is an error. A call that comes too late just times out.
    private static TimeSpan Positive(TimeSpan timeout) =>
        timeout > TimeSpan.FromMilliseconds(1) ? timeout : TimeSpan.FromMilliseconds(1);

    private static Metadata Headers(GrpcCall call) => call.Token is { } token ? new() { { "token", token } } : [];
}
