using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.ZooKeeper.Client;
using HaAgent.Dcs.ZooKeeper.Options;
using HaAgent.Model.Settings;
using HaAgent.Platform.Network;
using Microsoft.Extensions.Logging;

namespace HaAgent.Dcs.ZooKeeper;

/// <summary>The backend for the <c>zookeeper</c> section.</summary>
internal sealed class ZooKeeperBackend(ZooKeeperOptions options) : IDcsBackend
{
    public string Name => ZooKeeperOptions.ProductName;

    public ZooKeeperOptions Options => options;

    public IAgentDcs Start(Timing timing, TimeProvider clock, Random random, ILogger log)
    {
        var firstServer = random.Next(options.Servers.Length);
        var connection = new ZooKeeperConnection(options, CacheTiming.From(timing), clock, log, firstServer);
        var reader = new ZooKeeperSession(connection) { WatchedPath = options.Keys.Prefix.TrimEnd('/') };
        return new ZooKeeperDcs(connection, new(connection, reader));
    }

    public Task ResolveHostsAsync(CancellationToken cancellationToken) =>
        Task.WhenAll(options.Servers.Select(server => HostResolver.Shared.PrepareAsync(server, cancellationToken)));

    public IOperatorDcs OpenForOperator(TimeProvider clock) => new ZooKeeperOperatorDcs(options, clock);

    public async Task<DcsCheckResult> CheckServersAsync(TimeProvider clock, CancellationToken cancellationToken)
    {
        await using var dcs = new ZooKeeperOperatorDcs(options, clock);
        return await dcs.CheckAsync(cancellationToken);
    }
}
