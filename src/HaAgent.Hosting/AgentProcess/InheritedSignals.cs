using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>Makes the signals of the agent and its children independent of the program that started it.</summary>
/// <remarks>
/// A process inherits the ignored and the blocked signals, and .NET installs no handler for an ignored signal. SIGINT
/// and SIGQUIT may stay ignored: a shell does that to protect a background job from the keyboard.
/// </remarks>
internal static class InheritedSignals
{
    public const int SignalSetBytes = 128;

    private static readonly List<PosixSignalRegistration> Permanent = [];

    /// <summary>Call this method on the main thread, before any thread is started or any signal is handled.</summary>
    public static unsafe void Reset()
    {
        foreach (var number in (int[])[Libc.SIGTERM, Libc.SIGCHLD, Libc.SIGALRM, Libc.SIGUSR1])
        {
            _ = Libc.signal(number, Libc.SIG_DFL);
        }

        var none = stackalloc byte[SignalSetBytes];
        _ = Libc.sigemptyset(none);
        _ = Libc.sigprocmask(Libc.SIG_SETMASK, none, previous: null);
    }

    /// <summary>Handles a signal even if it is ignored, as SIGHUP is under <c>nohup</c>.</summary>
    /// <param name="number">A signal that has no other handler in this process.</param>
    public static PosixSignalRegistration Handle(int number, Action handler)
    {
        _ = Libc.signal(number, Libc.SIG_DFL);
        return PosixSignalRegistration.Create((PosixSignal)number, context =>
        {
            context.Cancel = true;
            handler();
        });
    }

    /// <summary>
    /// Makes a write to a closed pipe or beyond the file size limit fail, instead of killing the agent. The signals get
    /// an empty handler, because scripts would inherit them if they were ignored.
    /// </summary>
    public static void SurviveFailedWrites() =>
        Permanent.AddRange(Handle(Libc.SIGPIPE, static () => { }), Handle(Libc.SIGXFSZ, static () => { }));
}
