using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Text;
using HaAgent.Platform.Linux;

namespace HaAgent.Testing.Processes;

/// <summary>Delays or drops the packets between sites. The test's clients are not affected.</summary>
/// <remarks>The packets pass through TUN devices and this process, because not every kernel has netem.</remarks>
/// <param name="delay">The delay in each direction.</param>
public sealed class WideAreaNetwork(IReadOnlyDictionary<TestHost, string> sites, TimeSpan delay) : IAsyncDisposable
{
    private readonly Dictionary<string, (TestHost Host, FileStream Device)> _links = [];
    private readonly BlockingCollection<(long SentAt, FileStream To, byte[] Packet)> _inTransit = [];
    private readonly List<Task> _receivers = [];
    private Task _sender = Task.CompletedTask;

    /// <summary>Tests whether the packets from the first site to the second are dropped; null drops none.</summary>
    public Func<string, string, bool>? Drops { get; set; }

    public async Task StartAsync()
    {
        foreach (var (host, site) in sites)
        {
            _links[host.Address] = (host, OpenTunnel(host.Namespace));
            (
                await CommandRunner.RunAsync(
                    InstalledPrograms.Ip,
                    ["link", "set", host.Namespace, "netns", host.Namespace, "up"],
                    TimeSpan.FromSeconds(10)
                )
            ).EnsureSuccess();
            foreach (var remote in sites.Keys.Where(other => sites[other] != site))
            {
                await host.RunIpAsync("route", "add", remote.Address, "dev", host.Namespace, "src", host.Address);
            }
        }

        _receivers.AddRange(_links.Values.Select(link => StartThread(() => Receive(link.Host, link.Device))));
        _sender = StartThread(Send);
    }

    public async ValueTask DisposeAsync()
    {
        // The threads end with an exception when their devices are gone.
        await Task.WhenAll(_links.Values.Select(link => link.Host.RunIpAsync("link", "delete", link.Host.Namespace)));
        _inTransit.CompleteAdding();
        await Task.WhenAll([_sender, .. _receivers]).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_links.Values.Select(link => link.Device.DisposeAsync().AsTask()));
        _inTransit.Dispose();
    }

    private static Task StartThread(Action run) =>
        Task.Factory.StartNew(run, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <remarks>See Documentation/networking/tuntap.rst in Linux.</remarks>
    private static unsafe FileStream OpenTunnel(string name)
    {
        const uint SetInterface = 0x400454ca;
        const short TunnelWithoutHeader = 0x1001;
        var device = new FileStream(
            "/dev/net/tun",
            FileMode.Open,
            FileAccess.ReadWrite,
            FileShare.ReadWrite,
            bufferSize: 0
        );
        byte[] request =
        [
            .. Encoding.ASCII.GetBytes(name.PadRight(16, '\0')),
            .. BitConverter.GetBytes(TunnelWithoutHeader),
            .. new byte[22],
        ];
        fixed (byte* argument = request)
        {
            return Libc.ioctl(device.SafeFileHandle, SetInterface, argument) == 0
                ? device
                : throw new IOException($"The TUN device {name} could not be created.");
        }
    }

    private void Receive(TestHost from, FileStream device)
    {
        var buffer = new byte[ushort.MaxValue];
        while (device.Read(buffer) is > 0 and var length)
        {
            var destination = new IPAddress(buffer.AsSpan(16, 4)).ToString();
            if (_links.TryGetValue(destination, out var to) && Drops?.Invoke(sites[from], sites[to.Host]) != true)
            {
                _inTransit.Add((Stopwatch.GetTimestamp(), to.Device, buffer[..length]));
            }
        }
    }

    private void Send()
    {
        foreach (var (sentAt, to, packet) in _inTransit.GetConsumingEnumerable())
        {
            if (delay - Stopwatch.GetElapsedTime(sentAt) is { Ticks: > 0 } left)
            {
                Thread.Sleep((int)Math.Ceiling(left.TotalMilliseconds));
            }

            to.Write(packet);
        }
    }
}
