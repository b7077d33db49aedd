using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests;

/// <summary>Floods the REST API with clients that send requests but never read the responses.</summary>
/// <remarks><c>HAAGENT_FLOOD_SECONDS</c> and <c>HAAGENT_FLOOD_ADDRESSES</c> change the flood for experiments.</remarks>
[Collection(nameof(Undisturbed))]
public class RestFloodTests : ClusterTest
{
    private const int Connections = 1000;
    private const int NativeLimitMegabytes = 100;
    private const int ManagedGrowthLimitMegabytes = 100;

    private static readonly TimeProvider Clock = TimeProvider.System;
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(ReadVariable("HAAGENT_FLOOD_SECONDS", 60));
    private static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The shortest timing settings that apply immediately. Shorter ones take effect only after 200 s.
    /// </summary>
    private static readonly ClusterOptions Options = new()
    {
        Nodes = 1,
        Witness = false,
        TtlSeconds = 20,
        LoopWaitSeconds = 1,
        RetryTimeoutSeconds = 3,
    };

    private readonly List<TimeSpan> _checks = [];
    private int _failedChecks;

    [Fact]
    public async Task KeepsLeaseMemoryAndHealthChecks_WhenClientsPipelineAndNeverRead()
    {
        var leader = await StartAsync(Options);
        var key = await Cluster.LeaderKeyAsync();
        var postmaster = leader.PostmasterPid();
        var before = (await leader.Rest.GetAsync("/metrics")).Body;
        var idle = Megabytes(leader, "VmRSS");

        var leastLease = await FloodAsync(leader, () => Cluster.Store.LeaseLeftAsync(key));

        var peak = Megabytes(leader, "VmHWM");
        var limit = AgentBinaries.AreNative ? NativeLimitMegabytes : idle + ManagedGrowthLimitMegabytes;
        var leaseLimit = TimeSpan.FromSeconds(Options.TtlSeconds - Options.LoopWaitSeconds - 2); // etcd rounds down
        Measured.Note("flood, resident memory", $"{idle} MB before, {peak} MB at the peak", $"{limit} MB");
        Measured.Note("flood, minimum remaining TTL", leastLease, $"at least {leaseLimit.TotalSeconds:0} s");
        NoteHealthChecks();
        AssertRenewalsOnTime(before, (await leader.Rest.GetAsync("/metrics")).Body);
        Assert.InRange(leastLease, leaseLimit, TimeSpan.MaxValue);
        Assert.Equal(key, await Cluster.LeaderKeyAsync());
        Assert.Equal(postmaster, leader.PostmasterPid()); // fencing would have stopped it
        Assert.Equal(0, _failedChecks);
        Assert.InRange(peak, 0, limit - 1);
        await AssertWritableAsync(leader.Name);

        // The code that has served the flood stays resident, and the managed build has compiled it too.
        var afterLimit = idle + (AgentBinaries.AreNative ? 10 : 40);
        await Eventually.HoldsAsync("the agent has released the memory", Soon, () =>
            Megabytes(leader, "VmRSS") <= afterLimit
        );
        Measured.Note("flood, resident memory afterwards", $"{Megabytes(leader, "VmRSS")} MB", $"{afterLimit} MB");
    }

    private static void AssertRenewalsOnTime(string before, string after)
    {
        const string delay = "haagent_lease_renewal_delay_seconds";
        const string answer = "haagent_lease_renewal_answer_seconds";
        var (delays, answers) = (ScrapedHistogram.Read(after, delay), ScrapedHistogram.Read(after, answer));
        Measured.Note("flood, delay of lease renewals", delays.ToString(), "none above 1 s");
        Measured.Note("flood, response time of lease renewals", answers.ToString(), "none above 1 s");

        Assert.Equal(ScrapedHistogram.Read(before, delay).Above(1), delays.Above(1));
        Assert.Equal(ScrapedHistogram.Read(before, answer).Above(1), answers.Above(1));
        var renewals = answers.Count - ScrapedHistogram.Read(before, answer).Count;
        Assert.InRange(renewals, (long)Duration.TotalSeconds / (Options.LoopWaitSeconds + 1), long.MaxValue);
    }

    /// <summary>Reads a memory size of the agent.</summary>
    /// <param name="field">A field of <c>/proc/PID/status</c>.</param>
    private static long Megabytes(AgentProcess node, string field)
    {
        var line = File.ReadLines($"/proc/{node.Agent.Pid}/status")
            .Single(line => line.StartsWith(field + ":", StringComparison.Ordinal));
        return long.Parse(line[(field.Length + 1)..^"kB".Length], CultureInfo.InvariantCulture) * 1024 / 1_000_000;
    }

    private static int ReadVariable(string name, int fallback) =>
        Environment.GetEnvironmentVariable(name) is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : fallback;

    /// <summary>Sends a health check as HAProxy does, on a new connection from 127.0.0.1.</summary>
    private static async Task<bool> IsPrimaryAsync(int port)
    {
        using var timeout = new CancellationTokenSource(CheckTimeout);
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var buffer = new byte[256];
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port, timeout.Token);
            await socket.SendAsync("OPTIONS /primary HTTP/1.0\r\n\r\n"u8.ToArray(), timeout.Token);
            var count = await socket.ReceiveAsync(buffer, timeout.Token);
            return Encoding.ASCII.GetString(buffer, 0, count) == "HTTP/1.0 200 OK\r\n\r\n";
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Runs the flood under CPU load while sending health checks.</summary>
    /// <returns>The lowest remaining TTL of the lease during the flood.</returns>
    private async Task<TimeSpan> FloodAsync(AgentProcess leader, Func<Task<TimeSpan>> leaseLeft)
    {
        var port = leader.Configuration.RestPort;
        var least = TimeSpan.MaxValue;
        await using var busy = BusyProcessors.Start(Cluster.Folder);
        await using var flood = new PipeliningFlood(port, Connections, ReadVariable("HAAGENT_FLOOD_ADDRESSES", 1));
        var began = Clock.GetTimestamp();
        while (Clock.GetElapsedTime(began) < Duration)
        {
            var asked = Clock.GetTimestamp();
            _failedChecks += await IsPrimaryAsync(port) ? 0 : 1;
            _checks.Add(Clock.GetElapsedTime(asked));
            least = TimeSpan.FromTicks(Math.Min(least.Ticks, (await leaseLeft()).Ticks));
            await Eventually.ReachedAsync(asked, TimeSpan.FromMilliseconds(100));
        }

        busy.AssertInForce();
        Measured.Note(
            $"flood, {Connections} clients for {Duration.TotalSeconds:0} s",
            $"{flood.Connects} connections",
            "none"
        );
        return least;
    }

    private void NoteHealthChecks()
    {
        _checks.Sort();
        Measured.Note("flood, failed health checks", $"{_failedChecks} of {_checks.Count}", "0");
        Measured.Note("flood, median health check", _checks[_checks.Count / 2], "none");
        Measured.Note("flood, slowest health check", _checks[^1], $"{CheckTimeout.TotalSeconds:0} s");
    }
}
