using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Grpc;

/// <summary>A Grpc.Net.Client channel to one server, without automatic retries or load balancing.</summary>
internal sealed class GrpcNetChannel : IGrpcChannel
{
    /// <summary>
    /// The size limit of a response. It is far above the size of a cluster's keys, which total a few kilobytes.
    /// </summary>
    private const int MaxMessageBytes = 64 * 1024 * 1024;

    private readonly GrpcChannel _channel;
    private readonly CallInvoker _invoker;
    private readonly TimeProvider _clock;
    private readonly bool _usesTls;

    /// <summary>Creates the channel. The connection is opened by the first call.</summary>
    /// <param name="clock">Measures the timeouts of calls.</param>
    public GrpcNetChannel(Uri server, HttpMessageHandler handler, TimeProvider clock)
    {
        _clock = clock;
        _usesTls = server.Scheme == Uri.UriSchemeHttps;
        _channel = GrpcChannel.ForAddress(
            server,
            new GrpcChannelOptions
            {
                // Passing an HttpClient instead of a handler disables the library's load balancing and reconnect
                // backoff.
                HttpClient = new HttpClient(new GrpcHandler(handler)) { Timeout = Timeout.InfiniteTimeSpan },
                DisposeHttpClient = true,
                MaxReceiveMessageSize = MaxMessageBytes,
            }
        );
        _invoker = _channel.CreateCallInvoker();
    }

    /// <summary>The subject of the client certificate when the channel was created; null without one.</summary>
    public string? ClientSubject { get; init; }

    public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
        where TRequest : class
        where TResponse : class
    {
        using var deadline = new TimeoutScope(ClampTimeout(call.Timeout), _clock, cancellationToken);
        try
        {
            var headers = CreateHeaders(call);
            var milliseconds = (long)Math.Ceiling(ClampTimeout(call.Timeout).TotalMilliseconds);
            headers.Add(GrpcHandler.TimeoutHeaderName, $"{milliseconds}m");
            return await method
                .Call(_invoker, request, new CallOptions(headers, cancellationToken: deadline.Token))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            // This code may be running inside a cancellation callback, where disposing a token source can deadlock.
            // Yield to leave the callback first.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
            return GrpcFailure.ToStatus(e, deadline.HasTimedOut ? call.Timeout : null, _usesTls);
        }
    }

    public async Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
    {
        using var deadline = new TimeoutScope(ClampTimeout(call.Timeout), _clock, cancellationToken);
        GrpcNetWatch? watch = null;
        try
        {
            // The watch outlives this call, so it must not be tied to the timeout or to the caller's token.
            watch = new GrpcNetWatch(
                new Watch.WatchClient(_invoker).Watch(CreateHeaders(call), cancellationToken: CancellationToken.None)
            );
            await watch.BeginAsync(request, deadline.Token).ConfigureAwait(false);
            return GrpcReply<IWatchStream>.Success(watch);
        }
        catch (Exception e) when (GrpcFailure.IsExpected(e))
        {
            // Leave a possible cancellation callback before disposing anything, as in UnaryAsync.
            await Task.Yield();
            watch?.Dispose();
            cancellationToken.ThrowIfCancellationRequested();
            return GrpcFailure.ToStatus(e, deadline.HasTimedOut ? call.Timeout : null, _usesTls);
        }
    }

    public void Dispose() => _channel.Dispose();

    // A timer rejects a negative timeout, so use at least 1 ms. A call that starts after its deadline then times out
    // instead of throwing.
    private static TimeSpan ClampTimeout(TimeSpan timeout) =>
        timeout > TimeSpan.FromMilliseconds(1) ? timeout : TimeSpan.FromMilliseconds(1);

    private static Metadata CreateHeaders(GrpcCallOptions call) =>
        call.Token is { } token ? new Metadata { { "token", token } } : [];
}
