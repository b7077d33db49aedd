using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>The client side of a watch stream. It delivers the messages in the order in which they were sent.</summary>
internal sealed class SimWatchStream(SimChannel channel, SimProcess caller, WatchRequest request, string? token)
    : SimCall(caller, request, token),
        IWatchStream
{
    private readonly TaskCompletionSource<GrpcReply<IWatchStream>> _opening = new();
    private readonly Queue<WatchResponse> _inbox = new();
    private readonly Dictionary<int, WatchResponse> _outOfOrder = [];
    private int _nextSequence;
    private GrpcStatus? _finalStatus;
    private ScheduledEvent? _deadline;
    private CancellationTokenRegistration _cancellation;
    private TaskCompletionSource<GrpcReply<WatchResponse>>? _pendingRead;

    public Task<GrpcReply<IWatchStream>> Begin(TimeSpan timeout, CancellationToken cancellationToken)
    {
        _deadline = SimDeadline.Start(Caller, timeout, Close);
        _cancellation = cancellationToken.UnsafeRegister(
            static (stream, token) => ((SimWatchStream)stream!).CancelOpening(token),
            this
        );
        return _opening.Task;
    }

    public override void Receive(int sequence, GrpcStatus status, IMessage? message)
    {
        if (IsClosedByClient)
        {
            return;
        }

        if (message is not WatchResponse response)
        {
            Close(status);
            return;
        }

        _outOfOrder[sequence] = response;
        while (_outOfOrder.Remove(_nextSequence, out var next))
        {
            _nextSequence++;
            _inbox.Enqueue(next);
        }

        if (_nextSequence > 0 && _opening.TrySetResult(GrpcReply<IWatchStream>.Success(this)))
        {
            _deadline?.Cancel();
            _cancellation.Unregister();
        }

        CompletePendingRead();
    }

    public async Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_inbox.TryDequeue(out var waiting))
        {
            return GrpcReply<WatchResponse>.Success(waiting);
        }

        if (_finalStatus is { } finalStatus)
        {
            return GrpcReply<WatchResponse>.Failed(finalStatus);
        }

        var pendingRead = new TaskCompletionSource<GrpcReply<WatchResponse>>();
        _pendingRead = pendingRead;
        using var cancellation = cancellationToken.UnsafeRegister(
            (_, token) => Caller.After(TimeSpan.Zero, () => pendingRead.TrySetCanceled(token)),
            null
        );
        return await pendingRead.Task;
    }

    public void Dispose() => Close(GrpcStatus.TransportError("the connection was closed"));

    private void Close(GrpcStatus status)
    {
        if (IsClosedByClient)
        {
            return;
        }

        IsClosedByClient = true;
        _finalStatus = status;
        _deadline?.Cancel();
        _cancellation.Unregister();
        channel.Remove(this);
        _opening.TrySetResult(GrpcReply<IWatchStream>.Failed(status));
        CompletePendingRead();
    }

    private void CancelOpening(CancellationToken cancellationToken) => Caller.After(TimeSpan.Zero, () =>
        {
            _opening.TrySetCanceled(cancellationToken);
            Close(GrpcStatus.TransportError("the connection was closed"));
        });

    private void CompletePendingRead()
    {
        if (_pendingRead is not { } pendingRead)
        {
            return;
        }

        if (pendingRead.Task.IsCompleted)
        {
            _pendingRead = null;
        }
        else if (_inbox.TryDequeue(out var next))
        {
            _pendingRead = null;
            pendingRead.TrySetResult(GrpcReply<WatchResponse>.Success(next));
        }
        else if (_finalStatus is { } finalStatus)
        {
            _pendingRead = null;
            pendingRead.TrySetResult(GrpcReply<WatchResponse>.Failed(finalStatus));
        }
    }
}
