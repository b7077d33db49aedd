using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Tests;
using HaAgent.Simulation.Kubernetes;
using HaAgent.Simulation.Tests.Etcd;

namespace HaAgent.Simulation.Tests.Kubernetes;

/// <summary>Holds the simulated API servers to the same contract as a real one.</summary>
public sealed class SimKubernetesContractTests : KubernetesContractTests
{
    private readonly SimEtcdFixture _fixture = new(members: 3);

    protected override TimeProvider Clock => _fixture.Clock;

    private SimKubernetes Api => field ??= new(_fixture.Etcd, usesEndpoints: true);

    private protected override KubernetesOptions CreateOptions(string scope, string memberName) =>
        Api.CreateOptions(_fixture.Client, scope, memberName);

    protected override Task RunAsync(Func<Task> test)
    {
        _fixture.Run(() => base.RunAsync(test));
        return Task.CompletedTask;
    }
}
