using HaAgent.Dcs.Consul;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Tests;
using HaAgent.Simulation.Consul;
using HaAgent.Simulation.Tests.Etcd;

namespace HaAgent.Simulation.Tests.Consul;

/// <summary>Holds the simulated Consul to the same contract as a real one.</summary>
public abstract class SimConsulContractTests : BackendContractTests
{
    private readonly SimEtcdFixture _fixture;
    private readonly SimConsul _consul;

    protected SimConsulContractTests(int servers, ConsulConsistency consistency)
    {
        _fixture = new(servers, isConsul: true);
        _consul = new(_fixture.Etcd, consistency);
    }

    protected override TimeProvider Clock => _fixture.Clock;

    protected override IDcsBackend CreateBackend(string scope, string memberName) =>
        new ConsulBackend(_consul.CreateOptions(_fixture.Client, scope, memberName));

    protected override Task RunAsync(Func<Task> test)
    {
        _fixture.Run(test);
        return Task.CompletedTask;
    }
}

public sealed class SingleServerSimConsulContractTests() : SimConsulContractTests(1, ConsulConsistency.Default);

public sealed class StaleSimConsulContractTests() : SimConsulContractTests(3, ConsulConsistency.Stale);

public sealed class ConsistentSimConsulContractTests() : SimConsulContractTests(3, ConsulConsistency.Consistent);
