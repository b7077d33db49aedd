using System.Diagnostics;
using Etcdserverpb;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Fleet;

/// <summary>Runs the calls of a simulated process on a real channel, and delivers the replies on its thread.</summary>
/// <param name="onKeepAlive">Receives the duration of each lease renewal.</param>
internal sealed class BridgedChannel(
    IGrpcChannel real,
    SimProcess process,
    RealTimeDriver driver,
    Action<TimeSpan> onKeepAlive
) : IGrpcChannel
{
    public async Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
        where TRequest : class
        where TResponse : class
    {
        var sentAt = Stopwatch.GetTimestamp();
        var reply = await BridgeAsync(() => real.UnaryAsync(method, request, call, cancellationToken));
        if (request is LeaseKeepAliveRequest)
        {
            onKeepAlive(Stopwatch.GetElapsedTime(sentAt));
        }

        return reply;
    }

    public async Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
    {
        var reply = await BridgeAsync(() => real.WatchAsync(request, call, cancellationToken));
        return reply.Message is { } stream ? GrpcReply<IWatchStream>.Success(new BridgedWatch(stream, this)) : reply;
    }

    public void Dispose() => _ = Task.Run(real.Dispose);

    private Task<T> BridgeAsync<T>(Func<Task<T>> call)
    {
        var result = new TaskCompletionSource<T>();
        _ = Task.Run(call)
            .ContinueWith(
                Deliver,
                CancellationToken.None,
                TaskContinuationOptions.ExecuteSynchronously,
                TaskScheduler.Default
            );
        return result.Task;

        void Deliver(Task<T> reply) => driver.Post(() => process.Deliver(() => result.SetFromTask(reply)));
    }

    private sealed class BridgedWatch(IWatchStream real, BridgedChannel channel) : IWatchStream
    {
        public Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken cancellationToken) =>
            channel.BridgeAsync(() => real.ReadAsync(cancellationToken));

        public void Dispose() => _ = Task.Run(real.Dispose);
    }
}
