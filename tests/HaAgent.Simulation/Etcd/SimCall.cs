using Etcdserverpb;
using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>A call in flight from a simulated process to an etcd member.</summary>
internal abstract class SimCall(SimProcess caller, IMessage request, string? token)
{
    public SimProcess Caller { get; } = caller;

    public IMessage Request { get; } = request;
    public string? Token { get; } = token;

    /// <summary>The agent's DCS call that this call is part of, if any.</summary>
    public TrackedDcsCall? TrackedCall { get; } = TrackedDcsCall.Current;

    /// <summary>True once the client has stopped waiting, because of a response, a timeout or a cancellation.</summary>
    public bool IsClosedByClient { get; protected set; }

    /// <summary>True once the server has responded to the call or dropped it.</summary>
    public bool IsClosedByServer { get; set; }

    /// <summary>The time at which the call reached the server.</summary>
    public TimeSpan ArrivedAt { get; set; }

    /// <summary>How long the call may wait for a change before the server's request timeout starts.</summary>
    public TimeSpan MaxWait { get; init; }

    /// <summary>Serves a call that is not part of etcd's API. Returns false to leave the call to the member.</summary>
    public virtual bool TryServe(SimEtcdMember member) => false;

    /// <summary>Applies a committed transaction that is not in etcd's format. Returns null for any other.</summary>
    public virtual TxnResponse? TryTransact(SimKeyspace keyspace) => null;

    /// <summary>Delivers a response or an error to the client. The client's process must be running.</summary>
    public abstract void Receive(int sequence, GrpcStatus status, IMessage? message);
}

/// <summary>A call with one request and one response.</summary>
internal sealed class SimUnaryCall<TResponse>(SimChannel channel, SimProcess caller, IMessage request, string? token)
    : SimCall(caller, request, token)
    where TResponse : class
{
    // Continuations run on the caller's event loop through the synchronization context that they captured.
    private readonly TaskCompletionSource<GrpcReply<TResponse>> _response = new();
    private ScheduledEvent? _deadline;
    private CancellationTokenRegistration _cancellation;

    public Task<GrpcReply<TResponse>> Begin(TimeSpan timeout, CancellationToken cancellationToken)
    {
        _deadline = SimDeadline.Start(Caller, timeout, status => Receive(0, status, null));
        if (cancellationToken.CanBeCanceled)
        {
            _cancellation = cancellationToken.UnsafeRegister(
                static (call, token) => ((SimUnaryCall<TResponse>)call!).Cancel(token),
                this
            );
        }

        return _response.Task;
    }

    public override void Receive(int sequence, GrpcStatus status, IMessage? message)
    {
        if (TryClose())
        {
            _response.TrySetResult(
                message is TResponse response
                    ? GrpcReply<TResponse>.Success(response)
                    : GrpcReply<TResponse>.Failed(status)
            );
        }
    }

    // Like a real connection, complete the call asynchronously and not on the stack of the canceling code.
    private void Cancel(CancellationToken cancellationToken) => Caller.After(TimeSpan.Zero, () =>
        {
            if (TryClose())
            {
                _response.TrySetCanceled(cancellationToken);
            }
        });

    private bool TryClose()
    {
        if (IsClosedByClient)
        {
            return false;
        }

        IsClosedByClient = true;
        _deadline?.Cancel();
        _cancellation.Unregister();
        channel.Remove(this);
        return true;
    }
}

/// <summary>Schedules the timeout of a call, measured on the clock of the client's host.</summary>
internal static class SimDeadline
{
    private static readonly TimeSpan MinTimeout = TimeSpan.FromMilliseconds(1);

    public static ScheduledEvent Start(SimProcess caller, TimeSpan timeout, Action<GrpcStatus> onTimeout)
    {
        var duration = timeout > MinTimeout ? timeout : MinTimeout;
        return caller.After(caller.Host.ToSimulationTime(duration) + TimeSpan.FromTicks(1), () =>
            onTimeout(
                GrpcStatus.TimedOut(
                    string.Create(
                        System.Globalization.CultureInfo.InvariantCulture,
                        $"no response within {duration.TotalSeconds:0.0##} s"
                    )
                )
            )
        );
    }
}
