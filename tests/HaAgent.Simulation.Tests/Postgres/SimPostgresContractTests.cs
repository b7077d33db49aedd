using HaAgent.Postgres.Tests;
using HaAgent.Simulation.Kernel;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Tests.Postgres;

/// <summary>Runs the contract tests against the simulated PostgreSQL.</summary>
public sealed class SimPostgresContractTests : PostgresContractTests
{
    private readonly SimPostgresFixture _fixture = new();

    protected override Task<ContractServer> OpenAsync(string name)
    {
        var server = _fixture.Environment.Servers.Single(candidate => candidate.Name == name);
        return Task.FromResult(
            new ContractServer(
                _fixture.CreateAdapter(server),
                SimPostgresFixture.ToUpstream(server),
                new SimClock(_fixture.GetAgentProcess(server)),
                () => CommitAsync(server)
            )
        );
    }

    protected override Task RunAsync(Func<Task> test)
    {
        // The test runs on an event loop, like the agent, so that no continuation leaves the simulation's thread.
        var loop = new SimLoopContext(_fixture.Client.Start("test"));
        Task? running = null;
        loop.Start(() => running = test());
        _fixture.RunUntil(() => running is { IsCompleted: true }, seconds: 600);
        Assert.Null(loop.ForeignPostStackTrace);
        return running!;
    }

    private Task CommitAsync(SimPostgresServer server)
    {
        var acknowledged = new TaskCompletionSource();
        Assert.True(server.TryWrite(_fixture.Client.Name, _ => acknowledged.SetResult()));
        return acknowledged.Task;
    }
}
