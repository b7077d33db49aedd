using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rest;

[Collection(nameof(NonParallel))]
public class HealthCheckOutageTests : ClusterTestBase
{
    [Fact]
    public async Task ServesHealthChecks_WhenPostgresHangsEtcdIsDownAndClientsStall()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                UseWitness = false,
                TtlSeconds = 30,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        await Cluster.Dcs.KillAllAsync();
        var suspended = leader.GetPostgresProcesses();
        try
        {
            foreach (var process in suspended)
            {
                LinuxProcesses.Send(process.Pid, Signal.Stop);
            }

            await using var clients = await SlowHttpClients.ConnectAsync(
                leader.Configuration.RestPort,
                idle: 1000,
                slow: 200
            );

            // Unlike /primary, this check does not fail when PostgreSQL hangs.
            Assert.Equal(200, await leader.Rest.CheckHealthAsync("/leader"));
            var degraded = await HttpLoadResult.RunAsync($"http://127.0.0.1:{leader.Configuration.RestPort}/leader");
            Assert.Equal("", degraded.Errors);
        }
        finally
        {
            foreach (var process in suspended)
            {
                LinuxProcesses.Send(process.Pid, Signal.Continue);
            }
        }

        // The lease has not expired, so the node must still be the leader.
        Cluster.Dcs.StartAll();
        await Cluster.Dcs.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(leader, LongTimeout);
        await AssertWritableAsync(leader.Name);
    }
}
