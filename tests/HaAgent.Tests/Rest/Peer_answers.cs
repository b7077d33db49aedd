using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using HaAgent.Configuration.Options;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Rest;
using HaAgent.Testing;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

public class Peer_answers
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    [Fact]
    public async Task Tell_a_position_measured_after_the_request()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), clock: new PatientClock());
        var first = Location(await api.AskAsync("GET", "/patroni"));
        var second = Location(await api.AskAsync("GET", "/patroni"));
        Assert.True(second > first, $"{second} is not a new reading");
    }

    [Fact]
    public async Task Have_no_position_when_the_server_hangs_and_still_come_in_time() // Invariant S6
    {
        var clock = new NotingClock();
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), clock: clock);
        api.Server.Hangs = true;
        var began = RunningApi.Clock.GetTimestamp();
        var answers = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => api.AskAsync("GET", "/patroni")));
        var took = RunningApi.Clock.GetElapsedTime(began);
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"20 responses with a hung server took {took.TotalMilliseconds:0} ms"
        );
        Assert.True(
            clock.Limits.Max() < TimeSpan.FromSeconds(2),
            $"other members wait 2 s, but this member waits {clock.Limits.Max()} for its server"
        );
        Assert.All(answers, a => Assert.Equal(200, a.Code));
        Assert.All(answers, a => Assert.DoesNotContain("xlog", a.Body, StringComparison.Ordinal));
        Assert.All(answers, a =>
            Assert.StartsWith("{\"state\": \"unknown\", \"role\": \"primary\"", a.Body, StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Never_tell_an_old_position()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), clock: new PatientClock());
        api.Server.AnswersFromThePast = true;
        Assert.DoesNotContain("xlog", (await api.AskAsync("GET", "/patroni")).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Share_probes_in_a_burst()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), clock: new PatientClock());
        var began = RunningApi.Clock.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => api.AskAsync("GET", "/patroni")));
        var windows = (RunningApi.Clock.GetElapsedTime(began) / TimeSpan.FromMilliseconds(1)) + 2;
        TestContext.Current.TestOutputHelper?.WriteLine($"200 responses from {api.Server.Probes} probes");
        Assert.Equal(1, api.Server.MostAtOnce);
        Assert.True(api.Server.Probes <= windows, $"{api.Server.Probes} probes in {windows:0} windows of 1 ms");
    }

    [Fact]
    public async Task Of_an_agent_whose_loop_hangs_have_no_position()
    {
        await using var api = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock) with
            {
                ValidUntil = Instant.Zero,
            },
            clock: new PatientClock()
        );
        Assert.DoesNotContain("xlog", (await api.AskAsync("GET", "/patroni")).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Of_a_replica_that_must_not_be_waited_for_have_no_position()
    {
        foreach (var withholds in (bool[])[true, false])
        {
            await using var api = await RunningApi.StartAsync(
                Nodes.Replica(RunningApi.Clock) with
                {
                    WithholdsPosition = withholds,
                },
                clock: new PatientClock()
            );
            api.Server.IsReplica = true;
            Assert.Equal(
                !withholds,
                (await api.AskAsync("GET", "/patroni")).Body.Contains("xlog", StringComparison.Ordinal)
            );
        }
    }

    /// <summary>If the socket is reset very early, HttpClient throws a SocketException that is not wrapped.</summary>
    [Fact]
    public async Task Of_a_peer_that_resets_every_connection_at_once_are_silent()
    {
        using var resetting = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            LingerState = new(true, 0),
        };
        resetting.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        resetting.Listen(512);
        var port = ((IPEndPoint)resetting.LocalEndPoint!).Port; // The socket is bound.
        using var ended = new CancellationTokenSource();
        var accepting = Task.Run(
            async () =>
            {
                while (true) // Ends when canceled.
                {
                    using var accepted = await resetting.AcceptAsync(ended.Token);
                    accepted.LingerState = new(true, 0);
                }
            },
            TestContext.Current.CancellationToken
        );

        using var peers = Peers.Patient();
        for (var round = 0; round < 100; round++)
        {
            var readings = await peers.AskAsync(
                [.. Enumerable.Range(0, 20).Select(_ => new PeerAddress(new("b"), Url(port)))],
                Patience,
                TestContext.Current.CancellationToken
            );
            Assert.All(readings, reading => Assert.IsType<PeerAnswer.Unreachable>(reading.Answer));
        }

        await ended.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => accepting);
    }

    [Fact]
    public async Task Are_collected_from_all_peers_at_once_in_the_order_asked()
    {
        await using var primary = await RunningApi.StartAsync(
            Nodes.Primary(RunningApi.Clock),
            clock: new PatientClock()
        );
        await using var hung = await RunningApi.StartAsync(Nodes.Replica(RunningApi.Clock));
        hung.Server.Hangs = true;
        using var silent = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        silent.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        silent.Listen();
        var closedPort = Ports.Lease();

        using var peers = Peers.Patient(With("admin", "secret"), clock: RunningApi.Clock);
        peers.WarmUp([new(new("a"), Url(primary.Port)), new(new("d"), Url(closedPort))]);
        var began = RunningApi.Clock.GetTimestamp();
        var readings = await peers.AskAsync(
            [
                new(new("a"), Url(primary.Port)),
                new(new("b"), Url(hung.Port)),
                new(new("c"), Url(((IPEndPoint)silent.LocalEndPoint!).Port)),
                new(new("d"), Url(closedPort)),
                new(new("e"), "not a url"),
            ],
            Patience,
            TestContext.Current.CancellationToken
        );
        var took = RunningApi.Clock.GetElapsedTime(began);
        Assert.Equal(["a", "b", "c", "d", "e"], readings.Select(r => r.Name.Value));
        var answered = Assert.IsType<PeerAnswer.Answered>(readings[0].Answer);
        Assert.False(answered.InRecovery);
        Assert.True(answered.Position.IsKnown);
        Assert.Equal((3u, "running", "primary"), (answered.Timeline.Value, answered.State, answered.Role));
        Assert.Equal(
            [PeerSilence.NoPosition, PeerSilence.TimedOut, PeerSilence.Refused, PeerSilence.TimedOut],
            readings[1..].Select(r => Assert.IsType<PeerAnswer.Unreachable>(r.Answer).Why)
        );
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"five peers, one of them unresponsive: {took.TotalMilliseconds:0} ms"
        );
    }

    [Fact]
    public async Task Are_asked_for_with_the_credentials_in_force_now()
    {
        // Lease the port, so that no other test connects to it.
        using var peer = new TcpListener(IPAddress.Loopback, Ports.Lease());
        peer.Start();
        using var peers = Peers.Patient(With("admin", "old"));
        Assert.Equal("Basic YWRtaW46b2xk", await AuthorizationAsync());
        peers.Use(With("admin", "new"));
        Assert.Equal("Basic YWRtaW46bmV3", await AuthorizationAsync());
        peers.Use(new());
        Assert.Null(await AuthorizationAsync());

        async Task<string?> AuthorizationAsync()
        {
            var stop = TestContext.Current.CancellationToken;
            var asking = peers.AskConsentAsync(
                [new(new("b"), Url(((IPEndPoint)peer.LocalEndpoint).Port))],
                "{}",
                Patience,
                stop
            );
            using var connection = await peer.AcceptTcpClientAsync(stop);
            using var reader = new StreamReader(connection.GetStream());
            string? found = null;
            while (await reader.ReadLineAsync(stop) is { Length: > 0 } line)
            {
                found = line.StartsWith("Authorization: ", StringComparison.Ordinal) ? line.Split(' ', 2)[1] : found;
            }

            await connection
                .GetStream()
                .WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray(), stop);
            await asking;
            return found;
        }
    }

    [Fact]
    public void Are_read_as_a_peer_writes_them()
    {
        var replica = Assert.IsType<PeerAnswer.Answered>(
            PeerAnswerReader.Read(
                """
            {"state": "running", "role": "replica", "server_version": 160004, "xlog": {"received_location": 100,
             "replayed_location": 300, "replayed_timestamp": null, "paused": false}, "timeline": 4,
             "tags": {"nofailover": false, "failover_priority": "7"}, "watchdog_failed": true,
             "patroni": {"version": "4.1.4"}}
            """u8.ToArray()
            )
        );
        Assert.Equal(
            (true, new Lsn(300), new Timeline(4), true),
            (replica.InRecovery, replica.Position, replica.Timeline, replica.WatchdogFailed)
        );
        Assert.Equal((false, 7), (replica.Tags.NoFailover, replica.Tags.FailoverPriority));
        Assert.False(replica.ReplayPaused);
        var paused = """{"role": "replica", "xlog": {"received_location": 100, "paused": true}}"""u8;
        Assert.True(Assert.IsType<PeerAnswer.Answered>(PeerAnswerReader.Read(paused.ToArray())).ReplayPaused);
        Assert.False(replica.ReplaysOwnWal || replica.HasMoreToReplay);
        var replaying =
            """
    {"role": "replica", "xlog": {"received_location": 90, "replayed_location": 80, "replays_own_wal": true}}
    """u8;
        Assert.True(
            PeerAnswerReader.Read(replaying.ToArray())
                is PeerAnswer.Answered { ReplaysOwnWal: true, HasMoreToReplay: true }
        );
        var old = Assert.IsType<PeerAnswer.Answered>(
            PeerAnswerReader.Read("{\"role\": \"master\", \"wal\": {}}"u8.ToArray())
        );
        Assert.False(old.InRecovery);
        Assert.Equal(
            new PeerAnswer.Unreachable(PeerSilence.NoPosition),
            PeerAnswerReader.Read("{\"state\": \"running\", \"role\": \"replica\"}"u8.ToArray())
        );
        Assert.Equal(new PeerAnswer.Unreachable(PeerSilence.TimedOut), PeerAnswerReader.Read("<html>"u8.ToArray()));
    }

    private static CtlOptions With(string user, string password) => new() { Authentication = new(user, password) };

    private static string Url(int port) => $"http://127.0.0.1:{port}/patroni";

    private static ulong Location(RawAnswer answer) =>
        JsonDocument.Parse(answer.Body).RootElement.GetProperty("xlog").GetProperty("location").GetUInt64();

    /// <summary>Records the requested timeouts, which unlike elapsed times do not depend on machine load.</summary>
    private sealed class NotingClock : TimeProvider
    {
        public ConcurrentQueue<TimeSpan> Limits { get; } = [];

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Limits.Enqueue(dueTime);
            return base.CreateTimer(callback, state, dueTime, period);
        }
    }
}
