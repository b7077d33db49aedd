using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Processes;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Lifecycle;

public class PromotionWakeUpTests
{
    /// <summary>
    /// In a fast switchover, the promotion request can arrive while the standby is reconnecting to the old primary.
    /// Unless the agent wakes it, PostgreSQL then sleeps for <c>wal_retrieve_retry_interval</c> before it promotes.
    /// </summary>
    [Fact]
    public async Task PromotesWithoutWaitingForRetryInterval()
    {
        using var primary = new TcpListener(IPAddress.Loopback, 0);
        primary.Start();
        await using var a = await TestServer.StartPrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["wal_retrieve_retry_interval"] = (JsonNode)"60s"
        );
        await a.StopAsync();
        var connecting = primary.AcceptTcpClientAsync(TestServer.Cancellation);
        await a.StartAsync(asPrimary: false, new(new("gone"), $"postgres://{primary.LocalEndpoint}/postgres"));
        var connection = await connecting;

        // A suspended postmaster starts no new walreceiver. This extends the gap between two connection attempts, which
        // otherwise lasts a few milliseconds.
        LinuxProcesses.Suspend(a.Pid);
        connection.Dispose();
        await Eventually.HoldsAsync(
            "the walreceiver has exited",
            TestServer.WaitTimeout,
            () =>
                !ProcScan
                    .FindChildren(a.Pid)
                    .ConvertAll(ProcScan.GetTitle)
                    .Exists(title => title.Contains("walreceiver", StringComparison.Ordinal)),
            TestServer.Cancellation
        );
        var startedAt = Stopwatch.GetTimestamp();
        var promotion = a.Server.PromoteAsync(default, TestServer.DeadlineIn(30), TestServer.Cancellation);
        await Eventually.HoldsAsync(
            "the promotion was requested",
            TestServer.WaitTimeout,
            () => File.Exists(Path.Combine(a.Options.DataDirectory, "promote")),
            TestServer.Cancellation
        );
        LinuxProcesses.Send(a.Pid, Signal.Continue);

        TestServer.AssertSucceeded(await promotion);
        Assert.True(
            await a.Server.WaitForControlStateAsync(
                [ControlState.InProduction],
                TestServer.DeadlineIn(90),
                TestServer.Cancellation
            )
        );
        Assert.InRange(Stopwatch.GetElapsedTime(startedAt), TimeSpan.Zero, TimeSpan.FromSeconds(30));
    }
}
