using System.Runtime.InteropServices;
using HaAgent.Platform.Linux;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Hosting.Guarding;

/// <summary>
/// An open Linux watchdog device. Once the device is open, the kernel resets the host unless the device receives a
/// keepalive within its timeout or is stopped.
/// </summary>
/// <remarks>
/// Only one process can have the device open. If that process exits without stopping the device, the kernel sends one
/// last keepalive, so the host is reset one full timeout after the exit. See "The Linux Watchdog driver API" in the
/// kernel documentation, and <c>watchdog_release</c> in the kernel source.
/// </remarks>
internal unsafe class WatchdogDevice : IDisposable
{
    // WDIOC_* requests and WDIOF_* flags from linux/watchdog.h.
    private const nuint IoctlGetSupport = 0x80285700;
    private const nuint IoctlSetTimeout = 0xC0045706;
    private const nuint IoctlGetTimeout = 0x80045707;
    private const uint SupportsSetTimeout = 0x80;
    private const uint SupportsMagicClose = 0x100;

    private readonly SafeFileHandle _file;

    private int? _requestedSeconds;

    /// <exception cref="IOException">The device cannot be opened.</exception>
    /// <exception cref="UnauthorizedAccessException">The user lacks permission to open the device.</exception>
    protected WatchdogDevice(string path) =>
        // The handle is closed on exec, so PostgreSQL does not inherit it.
        _file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);

    /// <summary>The seconds from the last keepalive until the reset; 0 if unknown.</summary>
    public int TimeoutSeconds { get; private set; }

    /// <summary>Opens the device, which starts its timer.</summary>
    /// <exception cref="IOException">The device cannot be opened or lacks a required feature.</exception>
    /// <exception cref="UnauthorizedAccessException">The user lacks permission to open the device.</exception>
    public static WatchdogDevice Open(string path, bool isPipe)
    {
        if (isPipe)
        {
            return new WatchdogPipe(path);
        }

        var device = new WatchdogDevice(path);
        var info = default(WatchdogInfo);
        if (
            Libc.ioctl(device._file, IoctlGetSupport, &info) == 0
            && (info.Options & SupportsSetTimeout) != 0
            && (info.Options & SupportsMagicClose) != 0
        )
        {
            return device;
        }

        device.Stop();
        throw new IOException(
            $"{path} does not support setting a timeout, or stops when the process that uses it exits"
        );
    }

    /// <summary>
    /// Checks that this user may write to the device. Does not open the device, because opening starts its timer.
    /// </summary>
    /// <returns>The error message; null if the check passes.</returns>
    public static string? FindAccessError(string path) =>
        Libc.access(path, Libc.W_OK) == 0 ? null : $"{path}: {Marshal.GetLastPInvokeErrorMessage()}";

    /// <summary>
    /// Requests a timeout. A device that does not support the value keeps its timeout or rounds up, so check
    /// <see cref="TimeoutSeconds"/> afterwards.
    /// </summary>
    /// <param name="seconds">The timeout, which must be at least 1.</param>
    public void RequestTimeout(int seconds)
    {
        if (_requestedSeconds != seconds)
        {
            _requestedSeconds = seconds;
            TimeoutSeconds = WriteTimeout(seconds) ?? TimeoutSeconds;
        }
    }

    /// <summary>Restarts the timer of the device.</summary>
    /// <exception cref="IOException">The write failed.</exception>
    public void SendKeepalive() => Write("1"u8);

    /// <summary>Stops the timer with the "magic close" character, and closes the device.</summary>
    /// <exception cref="IOException">The write failed, so the host will be reset.</exception>
    public void Stop()
    {
        using (_file)
        {
            Write("V"u8);
        }
    }

    /// <summary>
    /// Closes the device without stopping it. The host is reset unless the next agent sends a keepalive before the
    /// timeout expires.
    /// </summary>
    public void Dispose()
    {
        _file.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <returns>The timeout in seconds that the device now uses; null if the device rejected the value.</returns>
    protected virtual int? WriteTimeout(int seconds)
    {
        if (Libc.ioctl(_file, IoctlSetTimeout, &seconds) != 0)
        {
            return null;
        }

        var effective = seconds;
        return Libc.ioctl(_file, IoctlGetTimeout, &effective) == 0 ? effective : seconds;
    }

    protected void Write(ReadOnlySpan<byte> text)
    {
        if (Libc.write(_file, text, (nuint)text.Length) != text.Length)
        {
            throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }
    }

    /// <summary><c>struct watchdog_info</c>: options, firmware version, and 32 bytes of name.</summary>
    [StructLayout(LayoutKind.Sequential, Size = 40)]
    private struct WatchdogInfo
    {
        public uint Options;
    }
}
