using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Processes;
using Npgsql;

namespace HaAgent.EndToEnd.Tests.Leases;

public class StuckSessionFencingTests : FaultTestBase
{
    [Fact]
    public async Task EndsSessionBeforeFailover_WhenItsRoleIsNamedArchiver()
    {
        var hosts = await CreateHostsAsync(["a", "b"]);
        var leader = await StartAsync(new() { Nodes = 2, Network = hosts.Network });
        await leader.QueryAsync("CREATE ROLE archiver LOGIN PASSWORD 'x'");
        await using var session = new NpgsqlConnection($"{leader.ConnectionString};Username=archiver;Password=x");
        await session.OpenAsync(TestContext.Current.CancellationToken);

        // Like a backend that is stuck in a system call during its commit, this one does not react to a shutdown.
        LinuxProcesses.Suspend(session.ProcessID);
        await Network.IsolateAsync(leader.Name);
        await WaitForFailoverAsync(leader);

        Assert.False(LinuxProcesses.IsAlive(session.ProcessID), "The session could still acknowledge a commit.");
        await AssertNoSplitBrainAsync();
    }
}
