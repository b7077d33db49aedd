using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guarding;

/// <summary>
/// An open watchdog device. From its opening on the kernel resets this host, unless it is fed again within its timeout or stopped.
/// </summary>
/// <remarks>
/// The kernel feeds the device itself when the process that has it open ends without stopping it. See "The Linux Watchdog driver API" in the
/// kernel's documentation, and <c>watchdog_release</c> in its source. Only one process can have it open.
/// </remarks>
internal partial class WatchdogDevice : IDisposable
{
    private const nuint GetSupport = 0x80285700;
    private const nuint SetTimeout = 0xC0045706;
    private const nuint GetTimeout = 0x80045707;
    private const uint CanSetTimeout = 0x80;
    private const uint StopsOnlyWhenTold = 0x100;
    private const int ForWriting = 2;

    private readonly SafeFileHandle _file;

    /// <summary>Seconds.</summary>
    private int? _asked;

    /// <exception cref="IOException">It cannot be opened.</exception>
    /// <exception cref="UnauthorizedAccessException">Likewise.</exception>
    protected WatchdogDevice(string path) =>
        _file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite); // PostgreSQL does not inherit it

    /// <summary>After how many seconds without food the host is reset; 0: not known.</summary>
    public int Timeout { get; private set; }

    /// <exception cref="IOException">It cannot be opened, or cannot do what it is needed for.</exception>
    /// <exception cref="UnauthorizedAccessException">It cannot be opened.</exception>
    public static WatchdogDevice Open(string path, bool isPipe)
    {
        if (isPipe)
        {
            return new WatchdogPipe(path);
        }

        var device = new WatchdogDevice(path);
        var support = default(Support);
        if (
            Control(device._file, GetSupport, ref support) == 0
            && (support.Options & CanSetTimeout) != 0
            && (support.Options & StopsOnlyWhenTold) != 0
        )
        {
            return device;
        }

        device.Stop();
        throw new IOException($"{path} cannot be given a time, or stops when the process that uses it ends");
    }

    /// <summary>Why it cannot be opened, as far as that can be told without opening it; null: no reason is known.</summary>
    public static string? WhyClosed(string path) =>
        Access(path, ForWriting) == 0 ? null : $"{path}: {Marshal.GetLastPInvokeErrorMessage()}";

    /// <summary>A device that cannot take this time keeps the one that it had, or takes the next longer one: see <see cref="Timeout"/>.</summary>
    /// <param name="seconds">1 or more.</param>
    public void Set(int seconds)
    {
        if (_asked != seconds)
        {
            _asked = seconds;
            Timeout = Take(seconds) ?? Timeout;
        }
    }

    /// <exception cref="IOException">The device does not take it.</exception>
    public void Feed() => Write("1"u8);

    /// <summary>The host is not reset any more, and the device is closed.</summary>
    /// <exception cref="IOException">The device does not take it: the host will be reset.</exception>
    public void Stop()
    {
        using (_file)
        {
            Write("V"u8);
        }
    }

    /// <summary>Closes it without stopping it: the host is reset, unless the next agent feeds it in time.</summary>
    public void Dispose()
    {
        _file.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <returns>The seconds that the device has taken; null: it keeps what it had.</returns>
    protected virtual int? Take(int seconds)
    {
        if (Control(_file, SetTimeout, ref seconds) != 0)
        {
            return null;
        }

        var taken = seconds;
        return Control(_file, GetTimeout, ref taken) == 0 ? taken : seconds;
    }

    protected void Write(ReadOnlySpan<byte> text)
    {
        if (Write(_file, text, text.Length) != text.Length)
        {
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }
    }

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(SafeFileHandle file, ReadOnlySpan<byte> text, nint count);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, nuint request, ref int value);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Control(SafeFileHandle file, nuint request, ref Support support);

    [LibraryImport("libc", EntryPoint = "access", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Access(string path, int mode);

    /// <summary><c>struct watchdog_info</c>: options, firmware version, and 32 bytes of name.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 40)]
    private struct Support
    {
        public uint Options;
    }
}
