using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Http;

/// <summary>
/// Asserts that every health check gets a response under load. Latencies are only printed, because the test machine is
/// shared.
/// </summary>
[Collection(typeof(NonParallelCollection))]
public class SlowClientTests
{
    private static readonly byte[] HealthCheckRequest = "OPTIONS /primary HTTP/1.0\r\n\r\n"u8.ToArray();

    [Fact]
    public async Task RespondsToHealthChecks_DespiteSlowClients()
    {
        // On a busy machine, the default timeout would close the slow connections before the last health check.
        await using var api = await TestApiServer.StartAsync(
            NodeStatusBuilder.Primary(TestApiServer.Clock),
            clientTimeout: TimeSpan.FromMinutes(10)
        );
        api.Postgres.IsHung = true;
        api.Dcs.IsUnreachable = true;
        using var slowClients = new SlowClients();
        for (var i = 0; i < 1000; i++)
        {
            slowClients.Add(await api.ConnectAsync());
        }

        for (var i = 0; i < 200; i++)
        {
            var socket = await api.ConnectAsync();
            slowClients.Add(socket);
            await socket.SendAsync("GET /primary HT"u8.ToArray());
        }

        await slowClients.StartSlowSendersAsync(count: 100, api);
        var responses = Enumerable.Range(0, 50).Select(_ => api.SendAsync("GET", "/patroni")).ToList();
        var latencies = new List<double>();
        for (var i = 0; i < 2000; i++)
        {
            var startedAt = TestApiServer.Clock.GetTimestamp();
            var response = await SendHealthCheckAsync(api);
            latencies.Add(TestApiServer.Clock.GetElapsedTime(startedAt).TotalMilliseconds);
            Assert.Equal(200, RawResponse.Parse(response).Code);
        }

        // Not all connections remain, because the per-address limit evicts the oldest ones.
        Assert.True(api.Api.ConnectionCount >= 400, $"only {api.Api.ConnectionCount} connections are open");
        await Task.WhenAll(responses);
        latencies.Sort();
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"health check beside {api.Api.ConnectionCount} slow connections, server hung, DCS unreachable: "
                + $"p50 {latencies[1000]:0.00} ms, p99 {latencies[1980]:0.00} ms, worst {latencies[^1]:0.00} ms"
        );
        Console.Error.WriteLine(
            $"figure: health check p99 {latencies[1980]:0.00} ms beside {api.Api.ConnectionCount} slow connections"
        );
    }

    [Fact]
    public async Task ServesHundredsOfRequestsPerSecond_WithKeepAlive()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        foreach (var request in (string[])["OPTIONS /primary", "GET /primary"])
        {
            var head = Encoding.ASCII.GetBytes(request + " HTTP/1.1\r\nHost: node\r\n\r\n");
            var (responses, seconds) = await MeasureThroughputAsync(api.Port, head);
            TestContext.Current.TestOutputHelper?.WriteLine(
                $"{request}: {responses / seconds:0} responses per second on 32 connections"
            );
            Console.Error.WriteLine($"figure: {request} {responses / seconds:0} answers a second");
            // This is only a loose lower bound.
            Assert.True(responses > 200 * seconds, $"{responses} answers in {seconds:0.0} s");
        }
    }

    private static async Task<string> SendHealthCheckAsync(TestApiServer api)
    {
        using var socket = await api.ConnectAsync();
        await socket.SendAsync(HealthCheckRequest);
        var text = new StringBuilder();
        var buffer = new byte[256];
        while (await socket.ReceiveAsync(buffer, TestContext.Current.CancellationToken) is var read and > 0)
        {
            text.Append(Encoding.ASCII.GetString(buffer, 0, read));
        }

        return text.ToString();
    }

    /// <summary>Sends requests for at least two seconds, from two threads with sixteen connections each.</summary>
    private static async Task<(long Answers, double Seconds)> MeasureThroughputAsync(int port, byte[] head)
    {
        long responses = 0;
        var startedAt = TestApiServer.Clock.GetTimestamp();
        var threads = Enumerable
            .Range(0, 2)
            .Select(_ =>
                Task.Factory.StartNew(
                    () => Interlocked.Add(ref responses, SendRequestsOnOneThread(port, head, startedAt)),
                    TestContext.Current.CancellationToken,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                )
            );
        await Task.WhenAll(threads);
        return (responses, TestApiServer.Clock.GetElapsedTime(startedAt).TotalSeconds);
    }

    private static long SendRequestsOnOneThread(int port, byte[] head, long startedAt)
    {
        var sockets = Enumerable
            .Range(0, 16)
            .Select(_ =>
            {
                var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
                {
                    NoDelay = true,
                    ReceiveTimeout = 20_000,
                };
                socket.Connect("127.0.0.1", port);
                return socket;
            })
            .ToList();
        var buffer = new byte[8192];
        long responses = 0;
        // With a minimum count, a stall of a few seconds cannot take up the whole measurement.
        while (responses < 2000 || TestApiServer.Clock.GetElapsedTime(startedAt) < TimeSpan.FromSeconds(2))
        {
            sockets.ForEach(s => s.Send(head));
            foreach (var socket in sockets)
            {
                var read = socket.Receive(buffer);
                Assert.StartsWith(
                    "HTTP/1.1 200 OK\r\n",
                    Encoding.ASCII.GetString(buffer, 0, Math.Min(read, 17)),
                    StringComparison.Ordinal
                );
                responses++;
            }
        }

        sockets.ForEach(s => s.Dispose());
        return responses;
    }

    /// <summary>A set of idle or slow connections.</summary>
    private sealed class SlowClients : IDisposable
    {
        private readonly ConcurrentBag<Socket> _sockets = [];
        private readonly CancellationTokenSource _stop = new();
        private Task _sending = Task.CompletedTask;

        public void Add(Socket socket) => _sockets.Add(socket);

        /// <summary>Opens connections that send their headers one byte at a time.</summary>
        public async Task StartSlowSendersAsync(int count, TestApiServer api)
        {
            var senders = new List<Socket>();
            for (var i = 0; i < count; i++)
            {
                senders.Add(await api.ConnectAsync());
                Add(senders[^1]);
            }

            _sending = Task.Run(() => SendSlowlyAsync(senders), TestContext.Current.CancellationToken);
        }

        public void Dispose()
        {
            _stop.Cancel();
            foreach (var socket in _sockets)
            {
                socket.Dispose();
            }

            _stop.Dispose();
        }

        private async Task SendSlowlyAsync(List<Socket> sockets)
        {
            var head = Encoding.ASCII.GetBytes("GET /primary HTTP/1.1\r\nX-Slow: " + new string('a', 10_000));
            try
            {
                for (var i = 0; i < head.Length && !_stop.IsCancellationRequested; i++)
                {
                    foreach (var socket in sockets)
                    {
                        await socket.SendAsync(head.AsMemory(i, 1), _stop.Token);
                    }

                    await Task.Delay(20, _stop.Token);
                }
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
            {
                // The test has finished, or the server closed a connection.
            }
        }
    }
}
