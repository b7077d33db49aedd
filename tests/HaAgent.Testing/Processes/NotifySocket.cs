using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace HaAgent.Testing.Processes;

/// <summary>One sd_notify(3) message.</summary>
/// <param name="Order">The position in the order of arrival, starting at 0.</param>
/// <param name="MonotonicMicroseconds">The value of CLOCK_MONOTONIC when the message was received.</param>
public sealed record Notification(int Order, IReadOnlyDictionary<string, string> Fields, long MonotonicMicroseconds)
{
    public string? this[string name] => Fields.GetValueOrDefault(name);

    public bool Is(string name) => this[name] == "1";

    public override string ToString() => string.Join(' ', Fields.Select(field => $"{field.Key}={field.Value}"));
}

/// <summary>Listens on <c>$NOTIFY_SOCKET</c> in place of systemd and records the messages of a service.</summary>
public sealed class NotifySocket : IAsyncDisposable
{
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly Lock _gate = new();
    private readonly List<Notification> _taken = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _reading;

    /// <summary>Creates the socket and starts receiving.</summary>
    /// <param name="path">The path of the socket, at most 107 characters long.</param>
    public NotifySocket(string path)
    {
        Path = path;
        _socket.Bind(new UnixDomainSocketEndPoint(path));
        File.SetUnixFileMode(path, (UnixFileMode)0b110_110_110);
        _reading = TakeAllAsync();
    }

    public string Path { get; }

    /// <summary>
    /// Returns the variables that systemd sets for a service with <c>Type=notify</c> and <c>WatchdogSec=</c>.
    /// </summary>
    public IReadOnlyDictionary<string, string?> Environment(TimeSpan watchdog) =>
        new Dictionary<string, string?>
        {
            ["NOTIFY_SOCKET"] = Path,
            ["WATCHDOG_USEC"] = watchdog.TotalMicroseconds.ToString("0", CultureInfo.InvariantCulture),
        };

    /// <summary>The messages received so far.</summary>
    public IReadOnlyList<Notification> Taken
    {
        get
        {
            lock (_gate)
            {
                return [.. _taken];
            }
        }
    }

    /// <summary>The number of messages received so far. Pass it to <see cref="NextAsync"/> to skip them.</summary>
    public int Count => Taken.Count;

    /// <summary>Waits for the first matching message at or after the position <paramref name="mark"/>.</summary>
    public Task<Notification> NextAsync(string what, int mark, TimeSpan within, Func<Notification, bool> fits) =>
        Eventually.YieldsAsync($"the agent reports {what}", within, () =>
            Task.FromResult(Taken.Skip(mark).FirstOrDefault(fits))
        );

    /// <summary>The current value of CLOCK_MONOTONIC, in microseconds.</summary>
    /// <remarks>On Linux, a .NET timestamp is the value of this clock in nanoseconds.</remarks>
    public static long Now => TimeProvider.System.GetTimestamp() / 1000;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading;
        _socket.Dispose();
        _stop.Dispose();
    }

    private async Task TakeAllAsync()
    {
        var buffer = new byte[8192];
        try
        {
            while (true)
            {
                var length = await _socket.ReceiveAsync(buffer, _stop.Token);
                var lines = Encoding.UTF8.GetString(buffer, 0, length).Split('\n');
                var fields = lines.Select(line => line.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
                lock (_gate)
                {
                    _taken.Add(new Notification(_taken.Count, fields, Now));
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The socket is being disposed.
        }
    }
}
