using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Platform.Linux;

/// <summary>
/// A handle to one process. Unlike a PID, which can be reused, the handle never refers to a different process. See
/// pidfd_open(2).
/// </summary>
/// <remarks>
/// RHEL 8 lacks that system call. There the handle is a descriptor of <c>/proc/PID</c>, which pidfd_send_signal(2)
/// accepts with the same guarantee, but which does not report the exit to poll(2).
/// </remarks>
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

    /// <summary>How often to check for an exit unless <see cref="IsPollable"/> is true.</summary>
    public const int ExitCheckIntervalMs = 20;

    private readonly int _pid;

    private PidFd(int pid, int descriptor)
        : base(ownsHandle: true)
    {
        _pid = pid;
        SetHandle(descriptor);
    }

    /// <summary>Whether the kernel has pidfd_open(2), whose handles become readable when the process exits.</summary>
    /// <remarks>The PID 0 is invalid, so the probe opens nothing.</remarks>
    public static bool IsPollable { get; } = Libc.pidfd_open(0) < 0 && Marshal.GetLastPInvokeError() != Libc.ENOSYS;

    // If the zombie is another process that has reused the PID, this handle's process has exited too.
    private bool IsZombieOrGone =>
        Send((int)handle, signal: 0) ? ProcFs.IsZombie(_pid) : Marshal.GetLastPInvokeError() == Libc.ESRCH;

    /// <summary>
    /// Opens a handle to the process. Returns null if that fails, normally because the process does not exist.
    /// </summary>
    public static PidFd? TryOpen(int pid)
    {
        var descriptor = Open(pid);
        return descriptor >= 0 ? new PidFd(pid, descriptor) : null;
    }

    /// <summary>
    /// Opens a raw descriptor without allocating. The result is negative if that fails, normally because the process
    /// does not exist.
    /// </summary>
    public static int Open(int pid) => IsPollable ? Libc.pidfd_open(pid) : ProcFs.Open(pid, "."u8);

    /// <summary>
    /// Sends a signal through a raw descriptor. Returns false if the process has exited or permission is denied.
    /// </summary>
    public static bool Send(int descriptor, int signal) => Libc.pidfd_send_signal(descriptor, signal) == 0;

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

    /// <summary>Waits for the process to exit. Returns false if it is still running after the timeout.</summary>
    /// <remarks>A signal can shorten the wait. The caller must keep the handle open.</remarks>
    public bool WaitForExit(TimeSpan timeout)
    {
        var remainingMs = (int)timeout.TotalMilliseconds;
        if (IsPollable)
        {
            return Poll.Wait((int)handle, Poll.In, remainingMs);
        }

        for (; remainingMs > 0 && !IsZombieOrGone; remainingMs -= ExitCheckIntervalMs)
        {
            Poll.Sleep(Math.Min(remainingMs, ExitCheckIntervalMs));
        }

        return IsZombieOrGone;
    }

    protected override bool ReleaseHandle() => Libc.close((int)handle) == 0;
}
