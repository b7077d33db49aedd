using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Testing;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

public class A_promotion
{
    /// <summary>
    /// In a fast switchover, the promotion request can arrive while the standby is reconnecting to the old primary.
    /// PostgreSQL then sleeps for <c>wal_retrieve_retry_interval</c> before it promotes.
    /// </summary>
    [Fact]
    public async Task Is_not_slept_through()
    {
        using var primary = new TcpListener(IPAddress.Loopback, 0);
        primary.Start();
        await using var a = await TestServer.PrimaryAsync(change: configuration =>
            configuration["postgresql"]!["parameters"]!["wal_retrieve_retry_interval"] = (JsonNode)"60s"
        );
        await a.StopAsync();
        var connecting = primary.AcceptTcpClientAsync(TestServer.Stop);
        await a.StartAsync(asPrimary: false, new(new("gone"), $"postgres://{primary.LocalEndpoint}/postgres"));
        var connection = await connecting;

        // A stopped postmaster starts no walreceiver, which extends a window that otherwise lasts a few milliseconds.
        LinuxProcesses.Send(a.Pid, Signal.Stop);
        connection.Dispose();
        await Eventually.HoldsAsync(
            "the walreceiver has exited",
            TestServer.Soon,
            () => !ProcScan.ChildTitles(a.Pid).Exists(title => title.Contains("walreceiver", StringComparison.Ordinal)),
            TestServer.Stop
        );
        var began = Stopwatch.GetTimestamp();
        var promotion = a.Server.PromoteAsync(default, TestServer.In(5), TestServer.Stop);
        await Eventually.HoldsAsync(
            "the promotion was requested",
            TestServer.Soon,
            () => File.Exists(Path.Combine(a.Options.DataDirectory, "promote")),
            TestServer.Stop
        );
        LinuxProcesses.Send(a.Pid, Signal.Continue);

        TestServer.Succeeds(await promotion);
        Assert.True(
            await a.Server.WaitForControlStateAsync([ControlState.InProduction], TestServer.In(90), TestServer.Stop)
        );
        Assert.InRange(Stopwatch.GetElapsedTime(began), TimeSpan.Zero, TimeSpan.FromSeconds(30));
    }
}
