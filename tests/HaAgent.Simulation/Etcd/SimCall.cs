using Google.Protobuf;
using HaAgent.Dcs.Grpc;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Etcd;

/// <summary>A gRPC call in flight from a simulated process to an etcd member.</summary>
internal abstract class SimCall(SimProcess caller, IMessage request, string? token)
{
    public SimProcess Caller { get; } = caller;

    public IMessage Request { get; } = request;
    public string? Token { get; } = token;

    /// <summary>The agent's DCS call that this gRPC call is part of, if any.</summary>
    public Errand? Errand { get; } = Errand.Current;

    /// <summary>True once the client has stopped waiting, because of a response, a timeout or a cancellation.</summary>
    public bool IsOver { get; protected set; }

    /// <summary>True once the server has responded to the call or dropped it.</summary>
    public bool IsSettled { get; set; }

    /// <summary>The time at which the call reached the server.</summary>
    public TimeSpan ArrivedAt { get; set; }

    /// <summary>Delivers a response or an error to the client. The client's process must be running.</summary>
    public abstract void Arrive(int sequence, GrpcStatus status, IMessage? message);
}

/// <summary>A call with one request and one response.</summary>
internal sealed class SimUnaryCall<TResponse>(SimChannel channel, SimProcess caller, IMessage request, string? token)
    : SimCall(caller, request, token)
    where TResponse : class
{
    // Continuations run on the caller's event loop through the synchronization context that they captured.
    private readonly TaskCompletionSource<GrpcReply<TResponse>> _answer = new();
    private Scheduled? _deadline;
    private CancellationTokenRegistration _stopping;

    public Task<GrpcReply<TResponse>> Begin(TimeSpan timeout, CancellationToken stop)
    {
        _deadline = SimDeadline.Start(Caller, timeout, status => Arrive(0, status, null));
        if (stop.CanBeCanceled)
        {
            _stopping = stop.UnsafeRegister(static (call, token) => ((SimUnaryCall<TResponse>)call!).Stop(token), this);
        }

        return _answer.Task;
    }

    public override void Arrive(int sequence, GrpcStatus status, IMessage? message)
    {
        if (End())
        {
            _answer.TrySetResult(
                message is TResponse answer ? GrpcReply<TResponse>.Of(answer) : GrpcReply<TResponse>.Failed(status)
            );
        }
    }

    // Complete asynchronously, not on the stack of the canceling code, as a real connection does.
    private void Stop(CancellationToken stop) => Caller.After(TimeSpan.Zero, () =>
        {
            if (End())
            {
                _answer.TrySetCanceled(stop);
            }
        });

    private bool End()
    {
        if (IsOver)
        {
            return false;
        }

        IsOver = true;
        _deadline?.Cancel();
        _stopping.Unregister();
        channel.Forget(this);
        return true;
    }
}

/// <summary>Schedules the timeout of a call, measured on the clock of the client's host.</summary>
internal static class SimDeadline
{
    private static readonly TimeSpan Smallest = TimeSpan.FromMilliseconds(1);

    public static Scheduled Start(SimProcess caller, TimeSpan timeout, Action<GrpcStatus> passed)
    {
        var span = timeout > Smallest ? timeout : Smallest;
        return caller.After(caller.Host.ToRun(span) + TimeSpan.FromTicks(1), () =>
            passed(
                GrpcStatus.TimedOut(
                    string.Create(
                        System.Globalization.CultureInfo.InvariantCulture,
                        $"no response within {span.TotalSeconds:0.0##} s"
                    )
                )
            )
        );
    }
}
