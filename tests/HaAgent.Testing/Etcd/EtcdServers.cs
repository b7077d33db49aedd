namespace HaAgent.Testing.Etcd;

/// <summary>A real etcd cluster of one or three members, on free ports.</summary>
public sealed class EtcdServers : IAsyncDisposable
{
    private readonly EtcdGateway _gateway = new();
    private readonly TempDirectory? _ownedDirectory;

    private EtcdServers(IReadOnlyList<EtcdServer> members, TempDirectory? ownedDirectory)
    {
        Members = members;
        _ownedDirectory = ownedDirectory;
    }

    public IReadOnlyList<EtcdServer> Members { get; }

    /// <summary>The <c>host:port</c> of every member.</summary>
    public IReadOnlyList<string> Endpoints => [.. Members.Select(member => member.Endpoint)];

    /// <summary>The endpoints separated by commas, as the <c>etcd3.hosts</c> setting expects them.</summary>
    public string Hosts => string.Join(',', Endpoints);

    /// <summary>Starts the members and waits until they have a leader.</summary>
    public static async Task<EtcdServers> StartAsync(EtcdSetup? setup = null)
    {
        setup ??= new EtcdSetup();
        var ownedDirectory = setup.RootDirectory is null ? TempDirectory.Create("etcd") : null;
        var servers = Create(setup, setup.RootDirectory ?? ownedDirectory!.Path, ownedDirectory);
        try
        {
            servers.StartAll();
            await servers.WaitUntilHealthyAsync();
            return servers;
        }
        catch
        {
            await servers.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts every member that is not running, with its existing data.</summary>
    public void StartAll()
    {
        foreach (var member in Members.Where(member => !member.IsRunning))
        {
            member.Start();
        }
    }

    /// <summary>Waits until every running member reports that the cluster has a leader.</summary>
    public Task WaitUntilHealthyAsync() =>
        Task.WhenAll(Members.Where(member => member.IsRunning).Select(member => member.WaitUntilHealthyAsync()));

    /// <summary>Simulates a DCS outage by killing all members. <see cref="StartAll"/> ends the outage.</summary>
    public Task KillAllAsync() => Task.WhenAll(Members.Select(member => member.KillAsync()));

    /// <summary>Saves all keys and leases with <c>etcdctl snapshot save</c>.</summary>
    public async Task SaveSnapshotAsync(string file)
    {
        await EtcdCtl.RunAsync(GetResponsiveMember().Endpoint, "snapshot", "save", file);
        ServiceUser.TakeOwnership(file);
    }

    /// <summary>Restarts all members from a snapshot, on the same ports, and waits until they have a leader.</summary>
    /// <remarks>
    /// The revision returns to that of the snapshot, the cluster id stays the same, and each lease restarts with its
    /// full TTL.
    /// </remarks>
    public async Task RestoreSnapshotAsync(string file)
    {
        await Task.WhenAll(Members.Select(member => member.RestoreAsync(file)));
        StartAll();
        await WaitUntilHealthyAsync();
    }

    /// <summary>Restarts all members without data, on the same ports, and waits until they have a leader.</summary>
    public async Task WipeAsync()
    {
        await Task.WhenAll(Members.Select(member => member.WipeAsync()));
        StartAll();
        await WaitUntilHealthyAsync();
    }

    /// <summary>Returns the member that is the Raft leader.</summary>
    public async Task<EtcdServer> GetLeaderAsync()
    {
        foreach (var member in Members.Where(member => member.IsResponsive))
        {
            if (await _gateway.IsLeaderAsync(member))
            {
                return member;
            }
        }

        throw new InvalidOperationException("No etcd member is the Raft leader.");
    }

    /// <summary>Reads a key linearizably. Returns null if the key does not exist.</summary>
    public async Task<EtcdTestValue?> ReadAsync(string key) =>
        await _gateway.RangeAsync(GetResponsiveMember(), key) is [var found] ? found.Value : null;

    /// <summary>Reads every key that starts with <paramref name="prefix"/>.</summary>
    public async Task<IReadOnlyDictionary<string, EtcdTestValue>> ReadAllAsync(string prefix)
    {
        var end = prefix[..^1] + (char)(prefix[^1] + 1); // the first key after the prefix range
        return (await _gateway.RangeAsync(GetResponsiveMember(), prefix, end)).ToDictionary();
    }

    /// <summary>Writes a key without a lease, as <c>etcdctl put</c> does.</summary>
    public Task WriteAsync(string key, string value) => _gateway.WriteAsync(GetResponsiveMember(), key, value);

    /// <summary>Returns the revision of etcd, which increases with every change to any key.</summary>
    public Task<long> GetRevisionAsync() => _gateway.GetRevisionAsync(GetResponsiveMember());

    /// <summary>Enables authentication and creates a user with read and write access to <c>/service/</c>.</summary>
    public Task EnableAuthAsync(string user, string password) =>
        _gateway.EnableAuthAsync(GetResponsiveMember(), user, password);

    /// <summary>Creates a user without permissions.</summary>
    public Task AddUserAsync(string user, string password) =>
        _gateway.AddUserAsync(GetResponsiveMember(), user, password);

    /// <summary>Gives a user read and write access to <c>/service/</c>.</summary>
    public Task GrantAccessAsync(string user) => _gateway.GrantAccessAsync(GetResponsiveMember(), user);

    /// <summary>Changes a password, which immediately invalidates the user's tokens.</summary>
    public Task ChangePasswordAsync(string user, string password) =>
        _gateway.ChangePasswordAsync(GetResponsiveMember(), user, password);

    /// <summary>
    /// Returns the remaining TTL of a key's lease in whole seconds, or a negative value if the lease no longer exists.
    /// </summary>
    public Task<TimeSpan> GetRemainingTtlAsync(EtcdTestValue value) =>
        _gateway.GetRemainingTtlAsync(GetResponsiveMember(), value.Lease);

    /// <summary>Revokes the lease of a key, which deletes every key that is attached to that lease.</summary>
    public Task RevokeLeaseAsync(EtcdTestValue value) => _gateway.RevokeLeaseAsync(GetResponsiveMember(), value.Lease);

    /// <summary>Waits until the lease of a key is renewed, that is, until its remaining TTL increases.</summary>
    public async Task WaitForRenewalAsync(EtcdTestValue value, TimeSpan timeout)
    {
        var lowest = TimeSpan.MaxValue;
        await Eventually.HoldsAsync($"the lease of '{value.Value}' is renewed", timeout, async () =>
        {
            var remaining = await GetRemainingTtlAsync(value);
            var isRenewed = remaining > lowest;
            lowest = remaining < lowest ? remaining : lowest;
            return isRenewed;
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
        {
            await member.DisposeAsync();
        }

        _gateway.Dispose();
        _ownedDirectory?.Dispose();
    }

    private EtcdServer GetResponsiveMember() =>
        Members.FirstOrDefault(member => member.IsResponsive)
        ?? throw new InvalidOperationException("Every etcd member is stopped or suspended.");

    private static EtcdServers Create(EtcdSetup setup, string directory, TempDirectory? ownedDirectory)
    {
        var names = Enumerable.Range(0, setup.Members).Select(i => $"etcd{i}").ToArray();
        var ports = names
            .Select((_, i) => new EtcdPorts(Ports.Lease(i == 0 ? setup.FirstPort : null), Ports.Lease(), Ports.Lease()))
            .ToArray();
        var peers = string.Join(
            ',',
            names.Zip(ports, (name, port) => $"{name}={BuildUrl("http", setup.Address, port.Peer)}")
        );
        return new EtcdServers(
            [
                .. names.Zip(ports, (name, port) =>
                    new EtcdServer(setup, name, TempDirectory.CreateIn(directory, name), port, peers)
                ),
            ],
            ownedDirectory
        );
    }

    internal static string BuildUrl(string scheme, string address, int port) =>
        new UriBuilder(scheme, address, port).Uri.GetLeftPart(UriPartial.Authority);
}
