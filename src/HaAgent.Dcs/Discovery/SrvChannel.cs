using Etcdserverpb;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Discovery;

/// <summary>
/// The endpoint that stands for a domain. It answers no call. A caller comes here at the start, or when all members have failed. It then looks
/// up the members, and the caller goes on to them.
/// </summary>
/// <remarks>
/// A renewal may come here as well. So the look-up runs in the background. A call waits for it only while no other endpoint is known, and for a
/// second at most.
/// </remarks>
internal sealed class SrvChannel(SrvDiscovery discovery, EtcdEndpoints endpoints, TimeProvider clock, ILogger log)
    : IGrpcChannel
{
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LookUpPatience = TimeSpan.FromSeconds(20);

    private readonly Lock _lock = new();
    private Task<string> _looking = Task.FromResult("");

    public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCall call,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class => GrpcReply<TResponse>.Failed(await LookUpAsync(call.Timeout, stop));

    public async Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        GrpcCall call,
        CancellationToken stop
    ) => GrpcReply<IWatchStream>.Failed(await LookUpAsync(call.Timeout, stop));

    /// <summary>Nothing to close: the look-up ends by itself.</summary>
    public void Dispose() { }

    private async Task<GrpcStatus> LookUpAsync(TimeSpan timeout, CancellationToken stop)
    {
        Task<string> looking;
        lock (_lock)
        {
            _looking = looking = _looking.IsCompleted ? Task.Run(FindAsync, CancellationToken.None) : _looking;
        }

        var patience = endpoints.All.Length > 1 || timeout < TimeSpan.Zero ? TimeSpan.Zero : timeout;

        try
        {
            return GrpcStatus.Broken(
                await looking.WaitAsync(patience < LongestWait ? patience : LongestWait, clock, stop)
            );
        }
        catch (TimeoutException)
        {
            return GrpcStatus.Broken("the SRV records are still being looked up");
        }
    }

    /// <returns>The result, for the operator. It throws nothing, because nobody may be waiting for it.</returns>
    private async Task<string> FindAsync()
    {
        using var deadline = new CancellationTokenSource(LookUpPatience, clock);
        try
        {
            var found = await discovery.FindAsync(deadline.Token);
            endpoints.Found(found);
            var names = string.Join(", ", found.Select(url => url.GetLeftPart(UriPartial.Authority)));
            DiscoveryLog.Found(log, names);
            return $"SRV records name {names}";
        }
        catch (Exception e)
            when (e is IOException or FormatException or UnauthorizedAccessException or OperationCanceledException)
        {
            return e.Message;
        }
    }
}

/// <summary>What discovery says: events 3210 to 3219.</summary>
internal static partial class DiscoveryLog
{
    [LoggerMessage(
        EventId = 3210,
        Level = LogLevel.Information,
        Message = "etcd as its SRV records name it: {Endpoints}"
    )]
    public static partial void Found(ILogger log, string endpoints);
}
