using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>A connection from a process to one etcd member. Lost messages are retransmitted, as in TCP.</summary>
internal sealed class SimChannel(SimEtcd cluster, SimProcess caller, SimMember member) : IGrpcChannel
{
    private static readonly GrpcStatus Closed = GrpcStatus.Broken("the connection was closed");

    private readonly List<SimCall> _open = [];
    private bool _disposed;

    public Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCall call,
        CancellationToken stop
    )
        where TRequest : class
        where TResponse : class
    {
        if (stop.IsCancellationRequested)
        {
            return Task.FromCanceled<GrpcReply<TResponse>>(stop);
        }

        var made = new SimUnaryCall<TResponse>(this, caller, (IMessage)request, call.Token);
        _open.Add(made);
        var answer = made.Begin(call.Timeout, stop);
        Send(made);
        return answer;
    }

    public Task<GrpcReply<IWatchStream>> WatchAsync(WatchRequest request, GrpcCall call, CancellationToken stop)
    {
        if (stop.IsCancellationRequested)
        {
            return Task.FromCanceled<GrpcReply<IWatchStream>>(stop);
        }

        var made = new SimStream(this, caller, request, call.Token);
        _open.Add(made);
        var opened = made.Begin(call.Timeout, stop);
        Send(made);
        return opened;
    }

    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        foreach (var call in _open.ToArray())
        {
            Close(call);
        }
    }

    public void Forget(SimCall call) => _open.Remove(call);

    private void Send(SimCall call)
    {
        if (_disposed)
        {
            Close(call);
            return;
        }

        cluster.Wire.Send(
            caller.Host,
            member.Host,
            () => member.Server.Arrive(call),
            () => cluster.IsWorthSending(call)
        );
    }

    // Complete asynchronously, not on the stack of the code that disposes the channel.
    private void Close(SimCall call) => caller.After(TimeSpan.Zero, () => call.Arrive(0, Closed, null));
}
