using System.Text.Json.Nodes;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>A real etcd cluster of one or three members, on free ports.</summary>
public sealed class EtcdServers : DcsServers
{
    private readonly EtcdGateway _gateway = new();
    private readonly List<EtcdServer> _members;
    private readonly TempDirectory? _ownedDirectory;

    private EtcdServers(IReadOnlyList<EtcdServer> members, TempDirectory? ownedDirectory)
    {
        _members = [.. members];
        _ownedDirectory = ownedDirectory;
    }

    public override IReadOnlyList<EtcdServer> Members => _members;

    public override TestDcsKind Kind => TestDcsKind.Etcd;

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

    /// <summary>Makes a member the Raft leader.</summary>
    public async Task MoveLeaderAsync(EtcdServer member) =>
        await EtcdCtl.RunAsync(Hosts, "move-leader", await GetMemberIdAsync(member));

    /// <summary>Removes a member on the loopback address, and adds one with other ports.</summary>
    /// <param name="directory">The directory for the new member's data and log.</param>
    public async Task ReplaceAsync(EtcdServer old, string directory)
    {
        await RemoveAsync(old);
        _members.Add(await StartNewMemberAsync($"{old.Name}-new", directory));
        await WaitUntilHealthyAsync();
    }

    /// <summary>Adds and starts a learner. The caller disposes it, because <see cref="Members"/> omits it.</summary>
    /// <param name="directory">The directory for the new member's data and log.</param>
    public Task<EtcdServer> AddLearnerAsync(string directory) => StartNewMemberAsync("learner", directory, "--learner");

    private async Task<EtcdServer> StartNewMemberAsync(string name, string directory, params string[] options)
    {
        var ports = new EtcdPorts(Ports.Lease(), Ports.Lease(), Ports.Lease());
        var peerUrl = $"http://127.0.0.1:{ports.Peer}";
        await ChangeMembersAsync(["add", name, "--peer-urls", peerUrl, .. options]);
        var peers = Members
            .Select(member => $"{member.Name}=http://127.0.0.1:{member.PeerPort}")
            .Append($"{name}={peerUrl}");
        var added = new EtcdServer(
            new(),
            name,
            TempDirectory.CreateIn(directory, name),
            ports,
            string.Join(',', peers)
        );
        added.JoinExistingCluster();
        added.Start();
        return added;
    }

    /// <summary>Removes a stopped member, deletes its data, and adds it again. The caller starts it.</summary>
    /// <exception cref="InvalidOperationException">No other member responds.</exception>
    /// <exception cref="TimeoutException">The other members have no quorum, or have refused the change.</exception>
    public async Task AddAgainWithoutDataAsync(EtcdServer member)
    {
        await ChangeMembersAsync("remove", await GetMemberIdAsync(member));
        await member.WipeAsync();
        await ChangeMembersAsync("add", member.Name, "--peer-urls", member.PeerUrl);
        member.JoinExistingCluster();
    }

    /// <summary>Removes a member with <c>etcdctl member remove</c>.</summary>
    public async Task RemoveAsync(EtcdServer old)
    {
        var id = await GetMemberIdAsync(old);
        _members.Remove(old);
        await using (old)
        {
            // The last two members are both needed for a quorum.
            if (_members.Count > 1)
            {
                await old.StopAsync();
            }

            await ChangeMembersAsync("remove", id);
        }
    }

    // etcd refuses a change until its members have been connected for five seconds.
    private Task ChangeMembersAsync(params string[] arguments) =>
        Eventually.HoldsAsync("etcd accepts the change", TimeSpan.FromSeconds(60), async () =>
            (
                await CommandRunner.RunAsync(
                    InstalledPrograms.EtcdCtl,
                    ["--endpoints", Hosts, "member", .. arguments],
                    TimeSpan.FromSeconds(30)
                )
            ).ExitCode == 0
        );

    public override JsonObject BuildAgentSection(string nodeName) =>
        new()
        {
            ["etcd3"] = new JsonObject { ["hosts"] = new JsonArray([.. Endpoints.Select(host => (JsonNode)host)]) },
        };

    /// <summary>Saves all keys and leases with <c>etcdctl snapshot save</c>.</summary>
    public override async Task SaveSnapshotAsync(string file)
    {
        await EtcdCtl.RunAsync(GetResponsiveMember().Endpoint, "snapshot", "save", file);
        ServiceUser.TakeOwnership(file);
    }

    /// <summary>Restarts all members from a snapshot, on the same ports, and waits until they have a leader.</summary>
    /// <remarks>
    /// The revision returns to that of the snapshot, the cluster id stays the same, and each lease restarts with its
    /// full TTL.
    /// </remarks>
    public override async Task RestoreSnapshotAsync(string file)
    {
        await Task.WhenAll(Members.Select(member => member.RestoreAsync(file)));
        StartAll();
        await WaitUntilHealthyAsync();
    }

    public override async Task<DcsServer> GetLeaderAsync()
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

    public override async Task<DcsTestValue?> ReadAsync(string key) =>
        await _gateway.RangeAsync(GetResponsiveMember(), key) is [var found] ? found.Value : null;

    public override async Task<IReadOnlyDictionary<string, DcsTestValue>> ReadAllAsync(string prefix)
    {
        var end = prefix[..^1] + (char)(prefix[^1] + 1); // the first key after the prefix range
        return (await _gateway.RangeAsync(GetResponsiveMember(), prefix, end)).ToDictionary();
    }

    public override Task WriteAsync(string key, string value) => _gateway.WriteAsync(GetResponsiveMember(), key, value);

    public override Task<long> GetRevisionAsync() => _gateway.GetRevisionAsync(GetResponsiveMember());

    /// <summary>Enables authentication and creates a user with read and write access to <c>/service/</c>.</summary>
    public Task EnableAuthAsync(string user, string password) =>
        _gateway.EnableAuthAsync(GetResponsiveMember(), user, password);

    /// <summary>Creates a user without permissions.</summary>
    public Task AddUserAsync(string user, string password) =>
        _gateway.AddUserAsync(GetResponsiveMember(), user, password);

    /// <summary>Gives a user read and write access to <c>/service/</c>.</summary>
    public Task GrantAccessAsync(string user) => _gateway.GrantAccessAsync(GetResponsiveMember(), user);

    /// <summary>Creates a user with read access to <c>/service/</c>.</summary>
    public Task AddReadOnlyUserAsync(string user, string password) =>
        _gateway.AddReadOnlyUserAsync(GetResponsiveMember(), user, password);

    /// <summary>Changes a password, which immediately invalidates the user's tokens.</summary>
    public Task ChangePasswordAsync(string user, string password) =>
        _gateway.ChangePasswordAsync(GetResponsiveMember(), user, password);

    public override Task<TimeSpan> GetRemainingTtlAsync(DcsTestValue value) =>
        _gateway.GetRemainingTtlAsync(GetResponsiveMember(), value.Lease);

    public override Task RevokeLeaseAsync(DcsTestValue value) =>
        _gateway.RevokeLeaseAsync(GetResponsiveMember(), value.Lease);

    public override async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
        {
            await member.DisposeAsync();
        }

        _gateway.Dispose();
        _ownedDirectory?.Dispose();
    }

    private async Task<string> GetMemberIdAsync(EtcdServer member)
    {
        var list = await EtcdCtl.RunAsync(member.IsRunning ? member.Endpoint : Hosts, "member", "list");
        return list.Split('\n').Select(line => line.Split(", ")).Single(fields => fields.Contains(member.Name))[0];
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
        var addresses = names.Select((_, i) => setup.Hosts?[i].Address ?? setup.Address).ToArray();
        var peers = string.Join(
            ',',
            names.Select((name, i) => $"{name}={DcsServer.BuildUrl("http", addresses[i], ports[i].Peer)}")
        );
        return new EtcdServers(
            [
                .. names.Select(
                    (name, i) =>
                        new EtcdServer(
                            setup with
                            {
                                Address = addresses[i],
                            },
                            name,
                            TempDirectory.CreateIn(directory, name),
                            ports[i],
                            peers
                        )
                        {
                            Host = setup.Hosts?[i],
                        }
                ),
            ],
            ownedDirectory
        );
    }
}
