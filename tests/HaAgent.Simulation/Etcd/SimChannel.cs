using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>A connection from a process to one etcd member. Lost messages are retransmitted, as in TCP.</summary>
internal sealed class SimChannel(SimEtcd cluster, SimProcess caller, SimEtcdMember member) : IGrpcChannel
{
    private static readonly GrpcStatus Closed = GrpcStatus.TransportError("the connection was closed");

    private readonly List<SimCall> _openCalls = [];
    private bool _isDisposed;

    public Task<GrpcReply<TResponse>> UnaryAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method,
        TRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
        where TRequest : class
        where TResponse : class
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<GrpcReply<TResponse>>(cancellationToken);
        }

        var started = new SimUnaryCall<TResponse>(this, caller, (IMessage)request, call.Token);
        _openCalls.Add(started);
        var response = started.Begin(call.Timeout, cancellationToken);
        Send(started);
        return response;
    }

    public Task<GrpcReply<IWatchStream>> WatchAsync(
        WatchRequest request,
        GrpcCallOptions call,
        CancellationToken cancellationToken
    )
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<GrpcReply<IWatchStream>>(cancellationToken);
        }

        var started = new SimWatchStream(this, caller, request, call.Token);
        _openCalls.Add(started);
        var opened = started.Begin(call.Timeout, cancellationToken);
        Send(started);
        return opened;
    }

    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        foreach (var call in _openCalls.ToArray())
        {
            Close(call);
        }
    }

    public void Remove(SimCall call) => _openCalls.Remove(call);

    private void Send(SimCall call)
    {
        if (_isDisposed)
        {
            Close(call);
            return;
        }

        cluster.Transport.Send(
            caller.Host,
            member.Host,
            () => member.Server.Receive(call),
            () => cluster.ShouldRetransmit(call)
        );
    }

    // Complete asynchronously, not on the stack of the code that disposes the channel.
    private void Close(SimCall call) => caller.After(TimeSpan.Zero, () => call.Receive(0, Closed, null));
}
