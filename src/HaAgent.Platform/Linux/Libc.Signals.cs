using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Signal numbers; see signal(7).
    public const int SIGHUP = 1;
    public const int SIGINT = 2;
    public const int SIGQUIT = 3;
    public const int SIGKILL = 9;
    public const int SIGUSR1 = 10;
    public const int SIGUSR2 = 12;
    public const int SIGPIPE = 13;
    public const int SIGALRM = 14;
    public const int SIGTERM = 15;
    public const int SIGCHLD = 17;
    public const int SIGCONT = 18;
    public const int SIGSTOP = 19;
    public const int SIGXFSZ = 25;

    // The operation of sigprocmask(2) that replaces the mask.
    public const int SIG_SETMASK = 2;

    // The default action, and the handler that ignores a signal; see signal(2).
    public const nint SIG_DFL = 0;
    public const nint SIG_IGN = 1;

    // glibc before 2.36 has no wrappers for these system calls. The numbers are the same on every architecture.
    private const long SYS_pidfd_send_signal = 424;
    private const long SYS_pidfd_open = 434;

    /// <summary>Sets the handler of a signal and returns the previous one. See signal(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial nint signal(int number, nint handler);

    /// <summary>Changes which signals the calling thread blocks. See sigprocmask(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int sigprocmask(int how, byte* signals, byte* previous);

    /// <summary>Sends a signal to a process. See kill(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int kill(int pid, int signal);

    /// <summary>Initializes a <c>sigset_t</c> with all signals. See sigsetops(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int sigfillset(byte* signals);

    /// <summary>Initializes an empty <c>sigset_t</c>. See sigsetops(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int sigemptyset(byte* signals);

    /// <summary>Adds a signal to a <c>sigset_t</c>. See sigsetops(3).</summary>
    [LibraryImport(LibraryName)]
    public static partial int sigaddset(byte* signals, int signal);

    /// <summary>Waits for one of the signals and returns its number, or -1. See sigtimedwait(2).</summary>
    [LibraryImport(LibraryName)]
    public static partial int sigtimedwait(byte* signals, void* information, in TimeSpec timeout);

    /// <summary>Returns a descriptor that refers to a process, or -1. See pidfd_open(2).</summary>
    public static int pidfd_open(int pid) => (int)syscall(SYS_pidfd_open, pid, 0, 0, 0);

    /// <summary>Sends a signal to the process that a pidfd refers to. See pidfd_send_signal(2).</summary>
    public static int pidfd_send_signal(int descriptor, int signal) =>
        (int)syscall(SYS_pidfd_send_signal, descriptor, signal, 0, 0);
}
