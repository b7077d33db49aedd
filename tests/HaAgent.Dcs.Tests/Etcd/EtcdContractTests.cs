using System.Text.Json.Nodes;
using HaAgent.Dcs.Contracts;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>One etcd server for all contract tests. Each test uses its own scope.</summary>
public sealed class SharedEtcd : SharedServer<EtcdServers>, IAsyncLifetime
{
    protected override Task<EtcdServers> StartAsync() => EtcdServers.StartAsync();
}

[Quick]
public sealed class EtcdContractTests(SharedEtcd etcd) : BackendContractTests, IClassFixture<SharedEtcd>
{
    protected override TimeSpan? ServerTimeout => TimeSpan.FromSeconds(30);

    protected override IDcsBackend CreateBackend(string scope, string memberName) =>
        DcsFactory.Create("etcd3", new JsonObject { ["hosts"] = etcd.Value.Hosts }, scope, "service", memberName);
}
