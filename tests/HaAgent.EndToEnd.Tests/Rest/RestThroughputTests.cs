using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Rest;

[Collection(nameof(NonParallel))]
public class RestThroughputTests : ClusterTestBase
{
    /// <summary>
    /// The status endpoints are more expensive than health checks: they query PostgreSQL or etcd, or return hundreds of
    /// values.
    /// </summary>
    [Fact]
    public async Task ServesStatusEndpointsUnderLoad()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, UseWitness = false });
        foreach (var path in (string[])["/patroni", "/cluster", "/metrics"])
        {
            var load = await HttpLoadResult.RunAsync(
                $"http://127.0.0.1:{leader.Configuration.RestPort}{path}",
                connections: 32
            );
            Assert.Equal("", load.Errors);
            TestArtifacts.RecordMeasurement(
                $"{path} requests per second, 32 connections",
                load.RequestsPerSecond,
                "at least 5000"
            );
            TestArtifacts.RecordMeasurement($"{path} median latency, 32 connections", load.MedianLatency, "3 ms");
        }
    }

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
        var url = $"http://127.0.0.1:{leader.Configuration.RestPort}/primary";
        var baseline = await HttpLoadResult.RunAsync(url);
        Assert.Equal("", baseline.Errors);
        TestArtifacts.RecordMeasurement("health checks per second", baseline.RequestsPerSecond, "at least 20000");
        TestArtifacts.RecordMeasurement("p99 latency of health checks", baseline.P99Latency, "10 ms");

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
            TestArtifacts.RecordMeasurement(
                "health checks per second during the outage",
                degraded.RequestsPerSecond,
                "none"
            );
            TestArtifacts.RecordMeasurement(
                "p99 latency of health checks during the outage",
                degraded.P99Latency,
                "10 ms"
            );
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
