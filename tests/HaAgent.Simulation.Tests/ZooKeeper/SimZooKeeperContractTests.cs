using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Tests;
using HaAgent.Model.Cluster;
using HaAgent.Simulation.Tests.Etcd;
using HaAgent.Simulation.ZooKeeper;

namespace HaAgent.Simulation.Tests.ZooKeeper;

/// <summary>Holds the simulated ZooKeeper to the same contract as a real one.</summary>
public sealed class SimZooKeeperContractTests : BackendContractTests
{
    private readonly SimEtcdFixture _fixture = new(members: 3);

    protected override TimeProvider Clock => _fixture.Clock;

    /// <summary>A proven release ends the failsafe promises, on which the leader may still rely here.</summary>
    [Fact]
    public Task ProvesNoRelease_WhenAnotherClientDeletesTheLeaderKey() =>
        TestAsync(async () =>
        {
            var (a, b) = (StartAgent("a"), StartAgent("b"));
            await a.WriteMemberAsync(MemberJson, Deadline, Cancellation);
            await a.AcquireAsync(null, Deadline, Cancellation);

            await b.DeleteAsync(DcsRecord.Leader, (await ReadFreshAsync(b)).Leader!.Version, Deadline, Cancellation);

            Assert.False((await ReadFreshAsync(b)).VanishedLock!.IsLeaseAlive);
        });

    protected override IDcsBackend CreateBackend(string scope, string memberName) =>
        SimZooKeeperStream.CreateBackend(_fixture.Etcd, _fixture.Client, scope, memberName);

    protected override Task RunAsync(Func<Task> test)
    {
        _fixture.Run(test);
        return Task.CompletedTask;
    }
}
