using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guard.Linux;

/// <summary>
/// A handle to one process. Unlike a PID, the handle can never refer to a later process. See pidfd_open(2).
/// </summary>
/// <remarks>
/// The system calls are made by number, because glibc before 2.36 has no wrappers for them. Both numbers are the same
/// on every architecture.
/// </remarks>
public sealed partial class PidFd : SafeHandleMinusOneIsInvalid
{
    public const int SigInt = 2;
    public const int SigHup = 1;
    public const int SigQuit = 3;
    public const int SigKill = 9;
    public const int SigUsr1 = 10;
    public const int SigUsr2 = 12;
    public const int SigTerm = 15;
    public const int SigCont = 18;
    public const int SigStop = 19;

    private const long PidFdSendSignal = 424;
    private const long PidFdOpen = 434;

    private PidFd(int descriptor)
        : base(ownsHandle: true) => SetHandle(descriptor);

    /// <summary>Opens a handle to the process, or returns null if it does not exist.</summary>
    public static PidFd? TryOpen(int pid)
    {
        var descriptor = Open(pid);
        return descriptor >= 0 ? new PidFd(descriptor) : null;
    }

    /// <summary>
    /// Opens a raw descriptor without allocating. The result is negative if the process does not exist.
    /// </summary>
    internal static int Open(int pid) => (int)Syscall(PidFdOpen, pid, 0, 0, 0);

    /// <summary>
    /// Sends a signal through a raw descriptor. Returns false if the process has exited or permission is denied.
    /// </summary>
    internal static bool Send(int descriptor, int signal) => Syscall(PidFdSendSignal, descriptor, signal, 0, 0) == 0;

    /// <summary>Sends a signal. Returns false if the process has exited or permission is denied.</summary>
    public bool Send(int signal)
    {
        var hasReference = false;
        try
        {
            DangerousAddRef(ref hasReference);
            return Syscall(PidFdSendSignal, handle, signal, 0, 0) == 0;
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

    protected override bool ReleaseHandle() => Close((int)handle) == 0;

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial long Syscall(long number, long first, long second, long third, long fourth);

    [LibraryImport("libc", EntryPoint = "close")]
    private static partial int Close(int descriptor);
}
