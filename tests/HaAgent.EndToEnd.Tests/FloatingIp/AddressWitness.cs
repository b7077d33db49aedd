using System.Collections.Concurrent;
using System.Net;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.FloatingIp;

/// <summary>Reads the addresses of each host from the kernel, and records when two hosts have the same one.</summary>
internal sealed class AddressWitness : IAsyncDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>For each host, an idle process through which <c>/proc</c> shows the host's network.</summary>
    private readonly Dictionary<string, ChildProcess> _processes;
    private readonly string[] _addresses;
    private readonly ConcurrentDictionary<string, bool> _overlaps = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _polling;

    public AddressWitness(TestNetwork network, IEnumerable<string> names)
    {
        _addresses = [network.FloatingAddress, network.FloatingIPv6Address];
        _processes = names.ToDictionary(
            name => name,
            name => ChildProcess.Start(new("sleep", ["infinity"]) { LogFile = "/dev/null", Host = network[name] })
        );
        _polling = Task.Run(PollAsync);
    }

    /// <summary>One description for each pair of hosts that has had an address at the same time.</summary>
    public ICollection<string> Overlaps => _overlaps.Keys;

    /// <summary>Returns how many of the two floating addresses the host has now.</summary>
    public int CountAddresses(string name) => _addresses.Count(address => HasAddress(name, address));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _polling;
        _stop.Dispose();
        foreach (var process in _processes.Values)
        {
            await process.DisposeAsync();
        }
    }

    private bool HasAddress(string name, string address)
    {
        var bytes = IPAddress.Parse(address).GetAddressBytes();
        var (file, text) =
            bytes.Length == 4 ? ("fib_trie", $"-- {address}\n") : ("if_inet6", Convert.ToHexStringLower(bytes));
        return File.ReadAllText($"/proc/{_processes[name].Pid}/net/{file}").Contains(text, StringComparison.Ordinal);
    }

    private async Task PollAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            foreach (var address in _addresses)
            {
                // The address may have moved between two reads, so the first host is read again.
                var holders = _processes.Keys.Where(name => HasAddress(name, address)).ToList();
                if (holders is [var first, var second, ..] && HasAddress(first, address))
                {
                    _overlaps[$"{first} and {second} both had {address}"] = true;
                }
            }

            await Task.Delay(PollInterval);
        }
    }
}
