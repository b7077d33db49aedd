using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>A real etcd cluster of one or three members, on free ports.</summary>
public sealed class EtcdServers : IAsyncDisposable
{
    private readonly EtcdGateway _gateway = new();
    private readonly TempFolder? _ownFolder;

    private EtcdServers(IReadOnlyList<EtcdServer> members, TempFolder? ownFolder)
    {
        Members = members;
        _ownFolder = ownFolder;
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
        var ownFolder = setup.Folder is null ? TempFolder.Create("etcd") : null;
        var servers = Create(setup, setup.Folder ?? ownFolder!.Path, ownFolder);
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
        await EtcdCtl.RunAsync(Answering().Endpoint, "snapshot", "save", file);
        ServiceUser.Own(file);
    }

    /// <summary>Restarts all members from a snapshot, on the same ports, and waits until they have a leader.</summary>
    /// <remarks>The revision goes back, the cluster id stays, and each lease begins again with its full TTL.</remarks>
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
    public async Task<EtcdServer> LeaderAsync()
    {
        foreach (var member in Members.Where(member => member.Answers))
        {
            if (await _gateway.IsLeaderAsync(member))
            {
                return member;
            }
        }

        throw new InvalidOperationException("No etcd member is the Raft leader.");
    }

    /// <summary>Reads a key linearizably. Returns null if the key does not exist.</summary>
    public async Task<StoredValue?> ReadAsync(string key) =>
        await _gateway.RangeAsync(Answering(), key) is [var found] ? found.Value : null;

    /// <summary>Reads every key that starts with <paramref name="prefix"/>.</summary>
    public async Task<IReadOnlyDictionary<string, StoredValue>> ReadAllAsync(string prefix)
    {
        var end = prefix[..^1] + (char)(prefix[^1] + 1); // the first key after the prefix range
        return (await _gateway.RangeAsync(Answering(), prefix, end)).ToDictionary();
    }

    /// <summary>Writes a key without a lease, as <c>etcdctl put</c> does.</summary>
    public Task WriteAsync(string key, string value) => _gateway.WriteAsync(Answering(), key, value);

    /// <summary>Returns the revision of etcd. If it is unchanged, no key was written.</summary>
    public Task<long> RevisionAsync() => _gateway.RevisionAsync(Answering());

    /// <summary>Enables authentication and creates a user with read and write access to <c>/service/</c>.</summary>
    public Task RequireLoginAsync(string user, string password) =>
        _gateway.RequireLoginAsync(Answering(), user, password);

    /// <summary>Creates a user without permissions.</summary>
    public Task AddUserAsync(string user, string password) => _gateway.AddUserAsync(Answering(), user, password);

    /// <summary>Gives a user read and write access to <c>/service/</c>.</summary>
    public Task GrantAsync(string user) => _gateway.GrantAsync(Answering(), user);

    /// <summary>Changes a password, which immediately invalidates the user's tokens.</summary>
    public Task ChangePasswordAsync(string user, string password) =>
        _gateway.ChangePasswordAsync(Answering(), user, password);

    /// <summary>
    /// Returns the remaining TTL of a key's lease in whole seconds. It is negative if the lease no longer exists.
    /// </summary>
    public Task<TimeSpan> LeaseLeftAsync(StoredValue value) => _gateway.LeaseLeftAsync(Answering(), value.Lease);

    /// <summary>Revokes the lease of a key, which deletes every key that is attached to that lease.</summary>
    public Task EndLeaseAsync(StoredValue value) => _gateway.EndLeaseAsync(Answering(), value.Lease);

    /// <summary>Waits until the lease of a key is renewed, that is, until its remaining TTL increases.</summary>
    public async Task WaitForRenewalAsync(StoredValue value, TimeSpan within)
    {
        var least = TimeSpan.MaxValue;
        await Eventually.HoldsAsync($"the lease of '{value.Value}' is renewed", within, async () =>
        {
            var left = await LeaseLeftAsync(value);
            var renewed = left > least;
            least = left < least ? left : least;
            return renewed;
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
        {
            await member.DisposeAsync();
        }

        _gateway.Dispose();
        _ownFolder?.Dispose();
    }

    private EtcdServer Answering() =>
        Members.FirstOrDefault(member => member.Answers)
        ?? throw new InvalidOperationException("Every etcd member is stopped or suspended.");

    private static EtcdServers Create(EtcdSetup setup, string folder, TempFolder? ownFolder)
    {
        var names = Enumerable.Range(0, setup.Members).Select(i => $"etcd{i}").ToArray();
        var ports = names
            .Select((_, i) => new EtcdPorts(Ports.Lease(i == 0 ? setup.FirstPort : null), Ports.Lease(), Ports.Lease()))
            .ToArray();
        var peers = string.Join(
            ',',
            names.Zip(ports, (name, port) => $"{name}={Url("http", setup.Address, port.Peer)}")
        );
        return new EtcdServers(
            [
                .. names.Zip(ports, (name, port) =>
                    new EtcdServer(setup, name, TempFolder.CreateIn(folder, name), port, peers)
                ),
            ],
            ownFolder
        );
    }

    internal static string Url(string scheme, string address, int port) =>
        new UriBuilder(scheme, address, port).Uri.GetLeftPart(UriPartial.Authority);
}
