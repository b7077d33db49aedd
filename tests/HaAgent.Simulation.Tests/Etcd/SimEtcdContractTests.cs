using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Tests;

namespace HaAgent.Simulation.Tests.Etcd;

/// <summary>
/// Runs the DCS contract tests against the simulated etcd, to show that the simulation behaves like a real etcd.
/// </summary>
public abstract class SimEtcdContractTests(int members) : DcsContractTests
{
    private readonly SimEtcdFixture _fixture = new(members);

    protected override TimeProvider Clock => _fixture.Clock;

    protected override IAgentDcs Start(string name) => _fixture.StartClient(name);

    protected override Task RunAsync(Func<Task> test)
    {
        _fixture.Run(test);
        return Task.CompletedTask;
    }
}

public sealed class SingleMemberSimEtcdContractTests() : SimEtcdContractTests(1);

public sealed class ThreeMemberSimEtcdContractTests() : SimEtcdContractTests(3);
