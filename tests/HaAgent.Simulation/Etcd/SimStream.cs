using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>The client side of a watch stream. It delivers the messages in the order in which they were sent.</summary>
internal sealed class SimStream(SimChannel channel, SimProcess caller, WatchRequest request, string? token)
    : SimCall(caller, request, token),
        IWatchStream
{
    private readonly TaskCompletionSource<GrpcReply<IWatchStream>> _opening = new();
    private readonly Queue<WatchResponse> _inbox = new();
    private readonly Dictionary<int, WatchResponse> _early = [];
    private int _expected;
    private GrpcStatus? _ended;
    private Scheduled? _deadline;
    private CancellationTokenRegistration _stopping;
    private TaskCompletionSource<GrpcReply<WatchResponse>>? _reading;

    public Task<GrpcReply<IWatchStream>> Begin(TimeSpan timeout, CancellationToken stop)
    {
        _deadline = SimDeadline.Start(Caller, timeout, End);
        _stopping = stop.UnsafeRegister(static (stream, token) => ((SimStream)stream!).StopOpening(token), this);
        return _opening.Task;
    }

    public override void Arrive(int sequence, GrpcStatus status, IMessage? message)
    {
        if (IsOver)
        {
            return;
        }

        if (message is not WatchResponse response)
        {
            End(status);
            return;
        }

        _early[sequence] = response;
        while (_early.Remove(_expected, out var next))
        {
            _expected++;
            _inbox.Enqueue(next);
        }

        if (_expected > 0 && _opening.TrySetResult(GrpcReply<IWatchStream>.Of(this)))
        {
            _deadline?.Cancel();
            _stopping.Unregister();
        }

        HandOut();
    }

    public async Task<GrpcReply<WatchResponse>> ReadAsync(CancellationToken stop)
    {
        stop.ThrowIfCancellationRequested();
        if (_inbox.TryDequeue(out var waiting))
        {
            return GrpcReply<WatchResponse>.Of(waiting);
        }

        if (_ended is { } ended)
        {
            return GrpcReply<WatchResponse>.Failed(ended);
        }

        var reading = new TaskCompletionSource<GrpcReply<WatchResponse>>();
        _reading = reading;
        using var stopping = stop.UnsafeRegister(
            (_, token) => Caller.After(TimeSpan.Zero, () => reading.TrySetCanceled(token)),
            null
        );
        return await reading.Task;
    }

    public void Dispose() => End(GrpcStatus.Broken("the connection was closed"));

    private void End(GrpcStatus status)
    {
        if (IsOver)
        {
            return;
        }

        IsOver = true;
        _ended = status;
        _deadline?.Cancel();
        _stopping.Unregister();
        channel.Forget(this);
        _opening.TrySetResult(GrpcReply<IWatchStream>.Failed(status));
        HandOut();
    }

    private void StopOpening(CancellationToken stop) => Caller.After(TimeSpan.Zero, () =>
        {
            _opening.TrySetCanceled(stop);
            End(GrpcStatus.Broken("the connection was closed"));
        });

    private void HandOut()
    {
        if (_reading is not { } reading)
        {
            return;
        }

        if (reading.Task.IsCompleted)
        {
            _reading = null;
        }
        else if (_inbox.TryDequeue(out var next))
        {
            _reading = null;
            reading.TrySetResult(GrpcReply<WatchResponse>.Of(next));
        }
        else if (_ended is { } ended)
        {
            _reading = null;
            reading.TrySetResult(GrpcReply<WatchResponse>.Failed(ended));
        }
    }
}
