using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests;

[Collection(nameof(Undisturbed))]
public class The_REST_API : ClusterTest
{
    /// <summary>
    /// These endpoints are more expensive than health checks: they query PostgreSQL or etcd, or return hundreds of
    /// values.
    /// </summary>
    [Fact]
    public async Task Answers_thousands_who_want_to_know_more_than_whether_it_is_healthy()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, Witness = false });
        foreach (var path in (string[])["/patroni", "/cluster", "/metrics"])
        {
            var load = await HttpLoad.RunAsync(
                $"http://127.0.0.1:{leader.Configuration.RestPort}{path}",
                connections: 32
            );
            Assert.Equal("", load.Errors);
            Measured.Note($"{path} requests per second, 32 connections", load.Rate, "at least 5000");
            Measured.Note($"{path} median latency, 32 connections", load.Median, "3 ms");
        }
    }

    [Fact]
    public async Task Answers_health_checks_while_PostgreSQL_hangs_and_etcd_is_gone_and_clients_block_the_port()
    {
        var leader = await StartAsync(
            new ClusterOptions
            {
                Witness = false,
                TtlSeconds = 30,
                LoopWaitSeconds = 10,
                RetryTimeoutSeconds = 10,
            }
        );
        var url = $"http://127.0.0.1:{leader.Configuration.RestPort}/primary";
        var calm = await HttpLoad.RunAsync(url);
        Assert.Equal("", calm.Errors);
        Measured.Note("health checks per second", calm.Rate, "at least 20000");
        Measured.Note("p99 latency of health checks", calm.Within, "10 ms");

        await Cluster.Store.KillAllAsync();
        var hung = leader.PostgresProcesses();
        try
        {
            foreach (var process in hung)
            {
                LinuxProcesses.Send(process.Pid, Signal.Stop);
            }

            await using var clients = await HangingClients.ConnectAsync(
                leader.Configuration.RestPort,
                idle: 1000,
                dripping: 200
            );
            Assert.Equal(200, await leader.Rest.CheckAsync("/primary"));
            var troubled = await HttpLoad.RunAsync(url);
            Measured.Note("health checks per second during the outage", troubled.Rate, "none");
            Measured.Note("p99 latency of health checks during the outage", troubled.Within, "10 ms");
            Assert.Equal("", troubled.Errors);
        }
        finally
        {
            foreach (var process in hung)
            {
                LinuxProcesses.Send(process.Pid, Signal.Continue);
            }
        }

        // The lease has not expired, so the node must still be the leader.
        Cluster.Store.StartAll();
        await Cluster.Store.WaitUntilHealthyAsync();
        await Cluster.WaitForLeaderAsync(leader, Patience);
        await AssertWritableAsync(leader.Name);
    }
}
