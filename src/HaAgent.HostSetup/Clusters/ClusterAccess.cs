using System.Text.Json;
using HaAgent.Dcs;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.Model.Cluster;

namespace HaAgent.HostSetup.Clusters;

/// <summary>A command's connection to the etcd of its cluster.</summary>
internal sealed class ClusterAccess : IAsyncDisposable
{
    private readonly HostState _host;
    private readonly string _prefix;
    private SetupLock? _lock;

    /// <summary>The certificate exists only in memory, so a host that is refused needs no file.</summary>
    public ClusterAccess(HostState host, ClusterAuthority authority, IEnumerable<Uri> endpoints)
    {
        var root = HostCertificates.RootFile;
        var certificate = authority.Issue(root.CommonName, root.Names, DateTimeOffset.UtcNow.AddDays(7));
        (_host, _prefix, Authority) = (host, $"/haagent-hosts/{host.Cluster.Name}/", authority);
        Etcd = new(ClusterTls.CreateHandler(authority.TrustedPem, certificate), endpoints);
    }

    public ClusterAuthority Authority { get; }

    public EtcdAdmin Etcd { get; }

    public EtcdAccounts Accounts => new(Etcd, _host.Cluster.Name);

    /// <summary>Connects with the files of this host.</summary>
    public static ClusterAccess Open(HostState host) => new(host, ClusterAuthority.Load(), EtcdAddresses.Read(host));

    /// <summary>Takes the lock for a change of the hosts, and then reads the cluster.</summary>
    /// <exception cref="SetupException">
    /// Another command or an operation is running, or the cluster is paused.
    /// </exception>
    public async Task<ClusterReading> BeginChangeAsync(SetupPlan plan)
    {
        _lock = await SetupLock.AcquireAsync(Etcd, $"{_prefix}lock/", $"{_host.Name} ({_host.Address})", plan.IsDryRun);
        var reading = await ReadAsync();
        reading.RequireIdle(_host);
        return reading;
    }

    public ValueTask EndChangeAsync() => _lock?.DisposeAsync() ?? default;

    public async Task<ClusterReading> ReadAsync()
    {
        var roster = await Etcd.SurveyAsync();
        var records = (await Etcd.ReadPrefixAsync($"{_prefix}hosts/")).Kvs;
        return new(
            [.. records.Select(record => ParseHost(record.Value.ToStringUtf8()))],
            roster,
            await ReadStateAsync()
        );
    }

    /// <summary>Reads the keys of the agents.</summary>
    public async Task<ClusterState> ReadStateAsync()
    {
        var prefix = EtcdAccounts.GetPrefix(_host.Cluster.Name);
        return DcsFactory.ParseEtcdKeys(await Etcd.ReadPrefixAsync(prefix), prefix);
    }

    /// <summary>Records this host, and gives its agent access to etcd.</summary>
    public async Task RegisterAsync()
    {
        var record = JsonSerializer.Serialize(
            HostRecord.Of(_host, Authority.Fingerprint),
            HostRecordJson.Default.HostRecord
        );
        await Etcd.PutAsync($"{_prefix}hosts/{_host.Name}", record);
        if (_host.HasData)
        {
            await Accounts.AddAgentAsync(_host.EtcdUser);
        }
    }

    /// <summary>Writes the addresses of etcd's current members to this host's <c>etcd3.hosts_file</c>.</summary>
    public async Task SaveEtcdAddressesAsync() =>
        await EtcdAddresses.WriteAsync(_host, (await Etcd.SurveyAsync()).Members.Select(peer => peer.ClientUrl));

    public Task UnregisterAsync(HostRecord host) => Etcd.DeleteAsync($"{_prefix}hosts/{host.Name}");

    /// <summary>Starts a new etcd on this host, with authentication, and with this host as the only one.</summary>
    public async Task CreateEtcdAsync(string token)
    {
        var service = EtcdService.Of(_host);
        await service.ConfigureAsync();
        await service.CreateAsync(Etcd, token);
        await Accounts.CreateRolesAsync();
        await Accounts.EnableAsync();
        await RegisterAsync();
        await EtcdAddresses.WriteAsync(_host, [service.ClientUrl]);
    }

    /// <exception cref="SetupException">The record is damaged, or a later version has written it.</exception>
    public static HostRecord ParseHost(string json)
    {
        try
        {
            return
                JsonSerializer.Deserialize(json, HostRecordJson.Default.HostRecord)
                    is { Format: HostRecord.CurrentFormat } record
                ? record
                : throw new JsonException();
        }
        catch (JsonException)
        {
            throw new SetupException(
                "A host's record in etcd is damaged or has a later format. Upgrade haagent on this host."
            );
        }
    }

    public async ValueTask DisposeAsync()
    {
        await EndChangeAsync();
        Etcd.Dispose();
    }
}
