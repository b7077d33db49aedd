using HaAgent.Linux;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guard.Linux;

/// <summary>
/// A handle to one process. Unlike a PID, which can be reused, the handle never refers to a different process. See
/// pidfd_open(2).
/// </summary>
public sealed class PidFd : SafeHandleMinusOneIsInvalid
{
    public const int SigInt = Libc.SIGINT;
    public const int SigHup = Libc.SIGHUP;
    public const int SigQuit = Libc.SIGQUIT;
    public const int SigKill = Libc.SIGKILL;
    public const int SigUsr1 = Libc.SIGUSR1;
    public const int SigTerm = Libc.SIGTERM;
    public const int SigCont = Libc.SIGCONT;
    public const int SigStop = Libc.SIGSTOP;

    private PidFd(int descriptor)
        : base(ownsHandle: true) => SetHandle(descriptor);

    /// <summary>
    /// Opens a handle to the process. Returns null if that fails, normally because the process does not exist.
    /// </summary>
    public static PidFd? TryOpen(int pid)
    {
        var descriptor = Open(pid);
        return descriptor >= 0 ? new PidFd(descriptor) : null;
    }

    /// <summary>
    /// Opens a raw descriptor without allocating. The result is negative if that fails, normally because the process
    /// does not exist.
    /// </summary>
    internal static int Open(int pid) => Libc.pidfd_open(pid);

    /// <summary>
    /// Sends a signal through a raw descriptor. Returns false if the process has exited or permission is denied.
    /// </summary>
    internal static bool Send(int descriptor, int signal) => Libc.pidfd_send_signal(descriptor, signal) == 0;

    /// <summary>Sends a signal. Returns false if the process has exited or permission is denied.</summary>
    public bool Send(int signal)
    {
        var hasReference = false;
        try
        {
            DangerousAddRef(ref hasReference);
            return Send((int)handle, signal);
        }
        catch (ObjectDisposedException)
        {
            return false;
        }
        finally
        {
            if (hasReference)
            {
                DangerousRelease();
            }
        }
    }

    protected override bool ReleaseHandle() => Libc.close((int)handle) == 0;
}
