using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>One etcd server for all contract tests. Each test uses its own scope.</summary>
public sealed class SharedEtcd : SharedServer<EtcdServers>, IAsyncLifetime
{
    protected override Task<EtcdServers> StartAsync() => EtcdServers.StartAsync();
}

public sealed class EtcdContractTests(SharedEtcd etcd) : DcsContractTests, IClassFixture<SharedEtcd>
{
    private readonly string _scope = Guid.NewGuid().ToString("N");

    protected override IDcs Start(string name)
    {
        var section = new JsonObject { ["hosts"] = etcd.Value.Hosts };
        var options = EtcdOptions.Read(section, _scope, "service", name);
        return EtcdDcs.Start(options, CacheTiming.Default, TimeProvider.System, new Random(1), NullLogger.Instance);
    }
}
