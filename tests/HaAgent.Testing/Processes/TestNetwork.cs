using System.Globalization;

namespace HaAgent.Testing.Processes;

/// <summary>A virtual network in which a test can create partitions.</summary>
/// <remarks>
/// Each host is a network namespace with its own address, attached to one bridge. The test process and etcd use two
/// addresses of the bridge itself.
/// </remarks>
public sealed class TestNetwork : IAsyncDisposable
{
    /// <summary>
    /// A MAC address that no host has. Packets sent to it are dropped without an error, as in a real partition.
    /// </summary>
    private const string NobodysHardware = "02:00:00:00:00:01";

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(10);
    private static readonly Lazy<Task<string?>> Refused = new(TryAsync);

    private readonly int _number;
    private readonly Dictionary<string, TestHost> _hosts = [];

    private TestNetwork(int number) => _number = number;

    /// <summary>The subnet of all hosts and of etcd, in CIDR notation.</summary>
    public string Subnet => Address(0) + "/24";

    /// <summary>The address on which etcd must listen.</summary>
    public string StoreAddress => Address(2);

    private string Bridge => $"hatest{_number}";

    public TestHost this[string name] => _hosts[name];

    /// <summary>Returns the reason why a network cannot be created on this machine, or null if it can.</summary>
    public static Task<string?> RefusedAsync() => Refused.Value;

    public static async Task<TestNetwork> CreateAsync(IEnumerable<string> names)
    {
        var network = await BridgeAsync();
        try
        {
            foreach (var name in names)
            {
                await network.AddAsync(name);
            }

            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    /// <summary>
    /// Drops the packets from a host to etcd and to the other hosts. The test's clients can still reach it.
    /// </summary>
    public Task CutAsync(string name) =>
        CutAsync(name, [StoreAddress, .. _hosts.Where(host => host.Key != name).Select(host => host.Value.Address)]);

    /// <summary>Drops the packets from a host to etcd only.</summary>
    public Task CutFromStoreAsync(string name) => CutAsync(name, [StoreAddress]);

    public async Task HealAsync(string name)
    {
        await IpAsync("-n", this[name].Namespace, "neigh", "flush", "dev", "eth0", "nud", "permanent");
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (index, host) in _hosts.Values.Index())
        {
            // Deleting the namespace would also delete the veth pair, but asynchronously.
            await IpAsync("link", "delete", Cable(index));
            await IpAsync("netns", "delete", host.Namespace);
        }

        await IpAsync("link", "delete", Bridge);
    }

    /// <summary>Creates a bridge with the lowest number that no other test run is using.</summary>
    private static async Task<TestNetwork> BridgeAsync()
    {
        for (var number = 0; ; number++)
        {
            var network = new TestNetwork(number);
            var made = await Command.RunAsync(
                InstalledPrograms.Ip,
                ["link", "add", network.Bridge, "type", "bridge"],
                Soon
            );
            if (made.ExitCode == 0)
            {
                await IpAsync("address", "add", network.Address(1) + "/24", "dev", network.Bridge);
                await IpAsync("address", "add", network.StoreAddress + "/24", "dev", network.Bridge);
                await IpAsync("link", "set", network.Bridge, "up");
                return network;
            }

            if (!made.Err.Contains("File exists", StringComparison.Ordinal) || number == 200)
            {
                made.OrThrow();
            }
        }
    }

    private static async Task<string?> TryAsync()
    {
        if (!ServiceUser.IsRoot)
        {
            return "Only root can create network namespaces.";
        }

        try
        {
            await using var network = await CreateAsync(["x"]);
            return null;
        }
        catch (Exception e) when (e is InvalidOperationException or System.ComponentModel.Win32Exception)
        {
            return $"This machine cannot create network namespaces: {e.Message}";
        }
    }

    private static async Task IpAsync(params string[] arguments) =>
        (await Command.RunAsync(InstalledPrograms.Ip, arguments, Soon)).OrThrow();

    private async Task AddAsync(string name)
    {
        var host = new TestHost($"{Bridge}-{name}", Address(11 + _hosts.Count));
        var cable = Cable(_hosts.Count);
        await IpAsync("netns", "add", host.Namespace);
        _hosts.Add(name, host);
        await IpAsync("link", "add", cable, "type", "veth", "peer", "name", "eth0", "netns", host.Namespace);
        await IpAsync("link", "set", cable, "master", Bridge, "up");
        await IpAsync("-n", host.Namespace, "address", "add", host.Address + "/24", "dev", "eth0");
        await IpAsync("-n", host.Namespace, "link", "set", "eth0", "up");
        await IpAsync("-n", host.Namespace, "link", "set", "lo", "up");
    }

    private async Task CutAsync(string name, IEnumerable<string> addresses)
    {
        foreach (var address in addresses)
        {
            await IpAsync(
                "-n",
                this[name].Namespace,
                "neigh",
                "replace",
                address,
                "lladdr",
                NobodysHardware,
                "dev",
                "eth0",
                "nud",
                "permanent"
            );
        }
    }

    private string Cable(int index) => $"hat{_number}x{index}";

    private string Address(int last) => string.Create(CultureInfo.InvariantCulture, $"10.213.{_number}.{last}");
}

/// <summary>A host in a <see cref="TestNetwork"/>.</summary>
/// <param name="Namespace">The name of its network namespace, as <c>ip netns list</c> shows it.</param>
public sealed record TestHost(string Namespace, string Address)
{
    /// <summary>The arguments to put before a command so that it runs on this host. This requires root.</summary>
    public IReadOnlyList<string> CommandPrefix => ["nsenter", $"--net=/run/netns/{Namespace}", "--"];
}
