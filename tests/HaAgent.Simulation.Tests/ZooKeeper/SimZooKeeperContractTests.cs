using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Tests;
using HaAgent.Simulation.Tests.Etcd;
using HaAgent.Simulation.ZooKeeper;

namespace HaAgent.Simulation.Tests.ZooKeeper;

/// <summary>Holds the simulated ZooKeeper to the same contract as a real one.</summary>
public sealed class SimZooKeeperContractTests : BackendContractTests
{
    private readonly SimEtcdFixture _fixture = new(members: 3);

    protected override TimeProvider Clock => _fixture.Clock;

    protected override IDcsBackend CreateBackend(string scope, string memberName) =>
        SimZooKeeperStream.CreateBackend(_fixture.Etcd, _fixture.Client, scope, memberName);

    protected override Task RunAsync(Func<Task> test)
    {
        _fixture.Run(test);
        return Task.CompletedTask;
    }
}
