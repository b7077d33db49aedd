using System.Globalization;
using System.Net.Sockets;
using System.Text;
using HaAgent.Guard;
using HaAgent.Runtime;
using Microsoft.Extensions.Hosting.Systemd;

namespace HaAgent.Systemd;

/// <summary>
/// Tells systemd how the service is: datagrams to <c>$NOTIFY_SOCKET</c>. Without one it does nothing.
/// </summary>
/// <remarks>
/// systemd documentation, "sd_notify". Unlike the framework's notifier, sending never blocks the loop and never throws, even when nobody
/// listens. The path of the socket is stored here. So the variable can be removed from the environment, and PostgreSQL does not inherit it.
/// </remarks>
internal sealed class SdNotify : IDisposable
{
    private readonly Socket? _socket;
    private readonly UnixDomainSocketEndPoint? _manager;
    private readonly Lock _gate = new();
    private string _status = "";
    private bool _isReadyOwed;

    /// <param name="notifySocket">
    /// The value of <c>$NOTIFY_SOCKET</c>; a leading <c>@</c> names an abstract socket. Null or empty: none.
    /// </param>
    /// <param name="watchdogMicroseconds">
    /// The value of <c>$WATCHDOG_USEC</c>; null when the unit asks for no watchdog.
    /// </param>
    public SdNotify(string? notifySocket, string? watchdogMicroseconds)
    {
        if (string.IsNullOrEmpty(notifySocket) || notifySocket[0] is not ('/' or '@'))
        {
            return;
        }

        _manager = new(notifySocket[0] == '@' ? "\0" + notifySocket[1..] : notifySocket);
        _socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified) { Blocking = false };
        if (
            long.TryParse(watchdogMicroseconds, NumberStyles.None, CultureInfo.InvariantCulture, out var microseconds)
            && microseconds > 0
        )
        {
            WatchdogInterval = TimeSpan.FromMicroseconds(microseconds);
        }
    }

    /// <summary>From this process's environment.</summary>
    public static SdNotify FromEnvironment() =>
        new(Environment.GetEnvironmentVariable("NOTIFY_SOCKET"), Environment.GetEnvironmentVariable("WATCHDOG_USEC"));

    /// <summary>
    /// How long the manager waits for <see cref="Watchdog"/> before it kills the agent; null: for ever.
    /// </summary>
    public TimeSpan? WatchdogInterval { get; }

    public bool IsEnabled => _socket is not null;

    /// <summary>Ready or stopping, as the host finds; the line that <c>systemctl status</c> shows goes with it.</summary>
    public void Notify(ServiceState state) => SendWithStatus(state.ToString());

    /// <summary>Sets the line that <c>systemctl status</c> shows.</summary>
    /// <param name="isToldNow">False: with the next <see cref="Ready"/> or <see cref="Stopping"/>.</param>
    public void Status(string status, bool isToldNow)
    {
        lock (_gate)
        {
            _status = status.ReplaceLineEndings(" ");
        }

        if (isToldNow)
        {
            Send($"STATUS={_status}");
        }
    }

    /// <returns>False when there is no service manager, or it did not accept the message. Then the next message repeats it.</returns>
    public bool Ready() => SendWithStatus(ServiceState.Ready.ToString());

    /// <summary>
    /// A reload begins; <see cref="Ready"/> ends it. Dated by CLOCK_MONOTONIC, as <c>Type=notify-reload</c> demands.
    /// </summary>
    public bool Reloading() =>
        Send(
            string.Create(
                CultureInfo.InvariantCulture,
                $"RELOADING=1\nMONOTONIC_USEC={LinuxClock.Nanoseconds(LinuxClock.Monotonic) / 1000}"
            )
        );

    /// <summary>The end takes this much longer from now on.</summary>
    public bool Stopping(TimeSpan longer) =>
        SendWithStatus(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{ServiceState.Stopping}\nEXTEND_TIMEOUT_USEC={(long)longer.TotalMicroseconds}"
            )
        );

    /// <summary>Once per completed turn of the loop, whatever the store answered.</summary>
    public bool Watchdog() => Send("WATCHDOG=1");

    public void Dispose() => _socket?.Dispose();

    private bool SendWithStatus(string message) => Send($"{message}\nSTATUS={_status}");

    private bool Send(string message)
    {
        if (_socket is null || _manager is null)
        {
            return false;
        }

        lock (_gate)
        {
            var isSent = TrySend(_socket, _isReadyOwed ? $"{ServiceState.Ready}\n{message}" : message);
            _isReadyOwed =
                !isSent
                && (_isReadyOwed || message.StartsWith(ServiceState.Ready.ToString(), StringComparison.Ordinal));
            return isSent;
        }
    }

    private bool TrySend(Socket socket, string message)
    {
        try
        {
            return socket.SendTo(Encoding.UTF8.GetBytes(message), _manager!) > 0; // there with the socket
        }
        catch (SocketException)
        {
            // Nobody listens, or its queue is full.
            return false;
        }
    }
}
