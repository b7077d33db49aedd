using Etcdserverpb;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Grpc;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.Discovery;

/// <summary>
/// The channel of the placeholder endpoint <c>srv://domain</c>. Every call on this channel starts an SRV lookup and
/// then fails, so that the caller retries on the discovered endpoints.
/// </summary>
/// <remarks>
/// The placeholder is used at startup and after all other endpoints have failed. Because the call may be a lease
/// renewal, the lookup runs in the background. A call waits for the lookup only if no other endpoint is known, and for
/// at most one second.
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

    /// <summary>Does nothing. A running lookup has its own timeout.</summary>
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

    /// <summary>Looks up the SRV records and adds their targets to the known endpoints.</summary>
    /// <returns>
    /// A message that describes the result. Errors are returned, not thrown, because the task may never be awaited.
    /// </returns>
    private async Task<string> FindAsync()
    {
        using var deadline = new CancellationTokenSource(LookUpPatience, clock);
        try
        {
            var found = await discovery.FindAsync(deadline.Token);
            endpoints.Found(found);
            var names = string.Join(", ", found.Select(url => url.GetLeftPart(UriPartial.Authority)));
            DiscoveryLog.Found(log, names);
            return $"SRV lookup found {names}";
        }
        catch (Exception e)
            when (e is IOException or FormatException or UnauthorizedAccessException or OperationCanceledException)
        {
            return e.Message;
        }
    }
}

/// <summary>Log messages of SRV discovery (event IDs 3210 to 3219).</summary>
internal static partial class DiscoveryLog
{
    [LoggerMessage(
        EventId = 3210,
        Level = LogLevel.Information,
        Message = "Discovered etcd endpoints from SRV records: {Endpoints}"
    )]
    public static partial void Found(ILogger log, string endpoints);
}
