using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>The signals with which an operator controls a running agent. Create it before any slow step.</summary>
internal sealed class OperatorSignals : IDisposable
{
    /// <summary>Limits the delay of the exit if the agent ends just before a wait begins.</summary>
    private static readonly TimeSpec WaitTimeout = new(Seconds: 5, Nanoseconds: 0);

    private volatile Action? _stop;

    public SignalRelay Reload { get; } = new(Libc.SIGHUP);

    public SignalRelay RestartInPlace { get; } = new(Libc.SIGUSR2);

    /// <summary>Sets the handler of SIGTERM and SIGINT. With null, they are left to the runtime.</summary>
    public void SetStopHandler(Action? handler) => _stop = handler;

    /// <summary>Receives SIGTERM and SIGINT until the task completes. Call this method on the main thread.</summary>
    /// <remarks>
    /// The runtime starts a thread for each of these signals, and aborts if it cannot. Linux offers a signal to the
    /// main thread first, so the runtime gets only those that arrive between two waits. The signals are not blocked,
    /// because child processes would inherit that.
    /// </remarks>
    public unsafe void ReceiveStopSignalsUntil(Task agent)
    {
        var signals = stackalloc byte[InheritedSignals.SignalSetBytes];
        _ = Libc.sigemptyset(signals);
        _ = Libc.sigaddset(signals, Libc.SIGTERM);
        _ = Libc.sigaddset(signals, Libc.SIGINT);

        // A signal that has a handler interrupts the wait, and SIGCHLD has no other effect.
        agent.GetAwaiter().OnCompleted(static () => SignalSelf(Libc.SIGCHLD));
        while (!agent.IsCompleted)
        {
            var signal = Libc.sigtimedwait(signals, information: null, in WaitTimeout);
            if (signal > 0 && _stop is { } stop)
            {
                stop();
            }
            else if (signal > 0)
            {
                SignalSelf(signal);
            }
        }

        static void SignalSelf(int signal) => _ = Libc.kill(Environment.ProcessId, signal);
    }

    public void Dispose()
    {
        Reload.Dispose();
        RestartInPlace.Dispose();
    }
}
