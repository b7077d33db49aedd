using HaAgent.Dcs.Grpc;
using HaAgent.Dcs.Transport;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Fleet;

/// <param name="Writable">The number of clusters that have one primary.</param>
/// <param name="Healthy">The number of those in which both replicas stream.</param>
internal sealed record FleetStatus(int Writable, int Healthy);

/// <summary>What has happened in all clusters during one period.</summary>
internal sealed class FleetCounters
{
    public List<double> KeepAliveMilliseconds { get; } = [];

    public int Connections { get; set; }

    public int StoppedPrimaries { get; set; }

    /// <summary>The largest <see cref="RealTimeDriver.Delay"/>, which shows whether the machine has kept up.</summary>
    public TimeSpan LongestDelay { get; set; }
}

/// <summary>Simulated three-member clusters that run in real time, and share a real etcd.</summary>
/// <param name="hosts">The setting <c>etcd3.hosts</c>.</param>
internal sealed class SimFleet(string hosts) : IDisposable
{
    private static readonly TimeSpan StartInterval = TimeSpan.FromMilliseconds(70);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CommitInterval = TimeSpan.FromSeconds(5);

    /// <summary>What the agent uses with three etcd members and the default timing.</summary>
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10) / 6;

    private readonly RealTimeDriver _driver = new();
    private readonly List<SimCluster> _clusters = [];
    private FleetCounters _counters = new();

    /// <returns>False if this machine cannot run that many clusters in real time.</returns>
    public async Task<bool> TryGrowAsync(int size, CancellationToken cancellationToken)
    {
        while (_clusters.Count < size)
        {
            await _driver.InvokeAsync(AddCluster);
            await Task.Delay(StartInterval, cancellationToken);
            if (await _driver.InvokeAsync(() => _driver.Delay) > MaxDelay)
            {
                return false;
            }
        }

        return true;
    }

    public Task<FleetStatus> GetStatusAsync() =>
        _driver.InvokeAsync(() =>
            new FleetStatus(_clusters.Count(cluster => FindPrimary(cluster) is not null), _clusters.Count(IsHealthy))
        );

    /// <summary>Returns the counters, and starts a new period.</summary>
    public Task<FleetCounters> TakeCountersAsync() =>
        _driver.InvokeAsync(() => Interlocked.Exchange(ref _counters, new()));

    public Task PowerOffLeadersAsync(int count) =>
        _driver.InvokeAsync(() => _clusters[..count].ForEach(cluster => FindPrimary(cluster)?.PowerOff()));

    public Task PowerOnAsync() =>
        _driver.InvokeAsync(() =>
            _clusters.ForEach(cluster => cluster.Nodes.FirstOrDefault(node => node.IsDown)?.PowerOn())
        );

    public void Dispose() => _driver.Dispose();

    /// <exception cref="InvalidOperationException">Two servers accept writes.</exception>
    private static SimNode? FindPrimary(SimCluster cluster) =>
        cluster.Nodes.SingleOrDefault(node => node.Server.IsWritable);

    private static bool IsHealthy(SimCluster cluster) =>
        FindPrimary(cluster) is { } primary && cluster.Nodes.All(node => node == primary || node.StreamsFrom(primary));

    private void AddCluster()
    {
        var world = new SimWorld((ulong)_clusters.Count, _driver.Time);
        var cluster = new SimCluster(
            world,
            new() { EtcdMemberCount = 1, RealEtcd = new(hosts, $"fleet{world.Seed}", Connect) }
        );
        cluster.Etcd.StopTicking();
        cluster.AgentDied += (_, agent) =>
        {
            if ((agent.UnhandledException?.ToString() ?? agent.ForeignPostStackTrace) is { } error)
            {
                throw new InvalidOperationException(error);
            }
        };
        cluster.Start();
        _clusters.Add(cluster);
        Commit(cluster, previousServer: null);
    }

    private void Commit(SimCluster cluster, object? previousServer)
    {
        var server = FindPrimary(cluster)?.Server;
        var instance = server?.Instance;
        server?.TryWrite(SimClient.Host, static _ => { });
        _counters.StoppedPrimaries += previousServer is not null && previousServer != instance ? 1 : 0;
        _counters.LongestDelay = _driver.Delay > _counters.LongestDelay ? _driver.Delay : _counters.LongestDelay;
        _driver.Time.After(CommitInterval, () => Commit(cluster, instance));
    }

    private BridgedChannel Connect(SimProcess process, Uri address)
    {
        _counters.Connections++;
        var real = new GrpcNetChannel(address, DcsHttpHandler.Create(ConnectTimeout, null), TimeProvider.System);
        var channel = new BridgedChannel(real, process, _driver, duration =>
            _counters.KeepAliveMilliseconds.Add(duration.TotalMilliseconds)
        );
        process.Died += channel.Dispose;
        return channel;
    }
}
