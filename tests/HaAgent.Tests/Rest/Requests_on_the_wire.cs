using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Rest.Http;
using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest;

public class Requests_on_the_wire
{
    [Theory]
    [InlineData("OPTIONS / HTTP/1.0\r\n\r\n", "HTTP/1.0 200 OK\r\n\r\n")]
    [InlineData("HEAD /primary HTTP/1.0\r\n\r\n", "HTTP/1.0 200 OK\r\n\r\n")]
    [InlineData("OPTIONS /replica HTTP/1.0\r\n\r\n", "HTTP/1.0 503 Service Unavailable\r\n\r\n")]
    [InlineData("GET /liveness HTTP/1.0\r\n\r\n", "HTTP/1.0 200 OK\r\n\r\n")]
    [InlineData(
        "OPTIONS /primary HTTP/1.1\r\nConnection: close\r\n\r\n",
        "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
    )]
    [InlineData("\r\nOPTIONS / HTTP/1.0\n\n", "HTTP/1.0 200 OK\r\n\r\n")]
    public async Task Get_the_bare_status_for_a_health_check_without_host(string request, string expected)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        using var socket = await api.ConnectAsync();
        await socket.SendAsync(Encoding.ASCII.GetBytes(request));
        Assert.Equal(expected, await ReadAllAsync(socket));
    }

    /// <summary>
    /// Kestrel would reject all of these, and a rejected health check removes a healthy primary from the load balancer.
    /// </summary>
    [Theory]
    [InlineData("GET /primary HTTP/1.1\r\n", 200)]
    [InlineData("GET /replica HTTP/1.1\r\n", 503)]
    [InlineData("GET /primary HTTP/1.1\r\nHost: ::1\r\n", 200)]
    [InlineData("GET /primary HTTP/1.1\r\nHost: http://n1/\r\n", 200)]
    [InlineData("GET /primary HTTP/1.0\r\nHost: n1:\r\n", 200)]
    [InlineData("GET /primary HTTP/1.1\r\nhost: n1\r\nHOST: n1\r\n", 200)]
    [InlineData("GET primary HTTP/1.1\r\nHost: n1\r\n", 200)]
    [InlineData("GET http://[::1]:8008/primary HTTP/1.1\r\nHost: n1\r\n", 200)]
    [InlineData("GET ?a=b HTTP/1.0\r\n", 503)]
    [InlineData("GET * HTTP/1.0\r\n", 503)]
    [InlineData("GET /primary?tag_dc=\u00e4 HTTP/1.0\r\n", 200)]
    [InlineData("CONNECT n1:8008 HTTP/1.1\r\nHost: n1:8008\r\n", 501)]
    [InlineData("POST /reload HTTP/1.0\r\n", 202)]
    [InlineData("POST /reload HTTP/1.1\r\n", 202)]
    [InlineData("PUT /config HTTP/1.0\r\n", 411)]
    [InlineData("PUT /config HTTP/1.1\r\nContent-Length: 9\r\n\r\n{\"ttl\":9}", 200)]
    public async Task Are_answered_once_on_a_connection_when_they_are_odd(string request, int expected)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var body = request.Contains("\r\n\r\n", StringComparison.Ordinal) ? "" : "\r\n";
        var answer = await api.SendRawAsync(request + body + "GET /never HTTP/1.1\r\nHost: n1\r\n\r\n");
        Assert.Equal(expected, answer.Code);
        Assert.Equal(
            request.Contains("HTTP/1.0", StringComparison.Ordinal),
            answer.StatusLine.StartsWith("HTTP/1.0", StringComparison.Ordinal)
        );
        Assert.Contains("Connection: close", answer.Headers);
        Assert.DoesNotContain("HTTP/1.", answer.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n1")]
    [InlineData("n_1.example:8008")]
    [InlineData("10.0.0.1:8008")]
    [InlineData("[fd00::1]:8008")]
    [InlineData("")]
    public async Task Keep_the_connection_when_they_are_in_order(string host)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var kept = $"OPTIONS / HTTP/1.1\r\nHost: {host}\r\n";
        var answers = await api.SendRawAsync(
            $"{kept}\r\n{kept}Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n{kept}Connection: close\r\n\r\n"
        );
        Assert.Equal(3, (answers.StatusLine + answers.Body).Split("HTTP/1.1 200 OK").Length - 1);
    }

    /// <summary>Tools that read a request from standard input close their sending side after it.</summary>
    [Fact]
    public async Task Are_answered_when_the_client_has_closed_its_half()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        api.Server.Hangs = true; // Delays the response until after the half-close.
        using var socket = await api.ConnectAsync();
        await socket.SendAsync("GET /patroni HTTP/1.0\r\n\r\n"u8.ToArray());
        socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
        Assert.Equal(200, (await RunningApi.ReadToEndAsync(socket)).Code);
    }

    /// <summary>Covers both an endpoint that reads the body and one that does not.</summary>
    [Theory]
    [InlineData("PATCH /config")]
    [InlineData("GET /primary")]
    public async Task Get_the_same_answer_when_the_client_has_closed_its_half_behind_a_body(string line)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var codes = new List<int>();
        foreach (var closes in (bool[])[false, true])
        {
            using var socket = await api.ConnectAsync();
            await socket.SendAsync(
                System.Text.Encoding.ASCII.GetBytes(
                    $"{line} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 13\r\n\r\n{{\"pause\":tru}}"
                )
            );
            if (closes)
            {
                socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
            }

            codes.Add((await RunningApi.ReadToEndAsync(socket)).Code);
        }

        Assert.NotEqual(0, codes[0]);
        Assert.Equal(codes[0], codes[1]);
    }

    [Fact]
    public async Task Share_a_connection_when_the_client_keeps_it()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        using var socket = await api.ConnectAsync();
        const string ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";
        await socket.SendAsync("OPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        Assert.Equal(ok, await ReadAsync(socket, ok.Length));
        await socket.SendAsync("OPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        Assert.Equal(ok, await ReadAsync(socket, ok.Length));
        await socket.SendAsync(
            "HEAD /replica HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\nGET /never HTTP/1.1\r\n\r\n"u8.ToArray()
        );
        Assert.Equal(
            "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n",
            await ReadAllAsync(socket)
        );
    }

    [Fact]
    public async Task May_be_pipelined_and_come_in_pieces()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        using var socket = await api.ConnectAsync();
        foreach (
            var piece in (string[])
                ["OPTIO", "NS / HT", "TP/1.1\r\nHo", "st: a\r", "\n\r\nHEAD /repl", "ica HTTP/1.0\r\n\r", "\n"]
        )
        {
            await socket.SendAsync(Encoding.ASCII.GetBytes(piece));
        }

        Assert.Equal(
            "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\nHTTP/1.0 503 Service Unavailable\r\n\r\n",
            await ReadAllAsync(socket)
        );
    }

    [Theory]
    [InlineData("GET /primary HTTP/1.1\r\n\r\n")]
    [InlineData("GET /primary HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")]
    public async Task May_follow_empty_lines(string request)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        Assert.Equal(200, (await api.SendRawAsync("\r\n\r\n" + request)).Code);
    }

    /// <summary>An empty line ends the headers only after the request line has begun.</summary>
    [Theory]
    [InlineData("\r\n\r\n", "GET /primary HTTP/1.1\r\n\r\n")]
    [InlineData("\r\n\r\nGET /pri", "mary HTTP/1.1\r\n\r\n")]
    [InlineData("\n\r", "\n\nGET /primary HTTP/1.1\r\n\r\n")]
    public async Task Are_waited_for_behind_empty_lines(string first, string rest)
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.ASCII.GetBytes(first), TestContext.Current.CancellationToken);
        var looking = FirstHead.LookAsync(pipe.Reader, TestContext.Current.CancellationToken);
        await pipe.Writer.WriteAsync(Encoding.ASCII.GetBytes(rest), TestContext.Current.CancellationToken);
        Assert.Equal("primary", (await looking)?.Target.FirstSegment);
    }

    [Theory]
    [InlineData("GET /primary", 400)]
    [InlineData("GET", 400)]
    [InlineData("GET / HTTP/x", 400)]
    [InlineData("GET / HTTP/2.0", 505)]
    [InlineData("PRI * HTTP/2.0\r\n\r\nSM", 505)]
    [InlineData("GET / HTTP/1.1\r\nno colon here", 400)]
    [InlineData("POST /switchover HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2", 400)]
    [InlineData("POST /switchover HTTP/1.1\r\nContent-Length: -1", 400)]
    public async Task Are_refused_with_a_page_when_malformed(string head, int expected)
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        var answer = await api.SendRawAsync(head + "\r\n\r\n");
        Assert.Equal(expected, answer.Code);
        Assert.Contains($"Error code: {expected}", answer.Body, StringComparison.Ordinal);
        Assert.Equal(["Server", "Date", "Connection", "Content-Type", "Content-Length"], answer.HeaderNames);
    }

    [Fact]
    public async Task Are_refused_when_too_long_or_with_too_many_headers()
    {
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock));
        Assert.Equal(414, (await api.AskAsync("GET", "/" + new string('a', 70_000))).Code);
        Assert.Equal(414, (await api.SendRawAsync($"GET {new string('a', 400_000)} HTTP/1.1\r\n\r\n")).Code);
        var headers = string.Concat(Enumerable.Range(0, 101).Select(i => $"X-{i}: 1\r\n"));
        Assert.Equal(431, (await api.SendRawAsync($"GET / HTTP/1.1\r\n{headers}\r\n")).Code);
        Assert.Equal(431, (await api.SendRawAsync($"GET / HTTP/1.1\r\nX: {new string('a', 200_000)}\r\n\r\n")).Code);
        Assert.Equal(503, (await api.AskAsync("GET", "/" + new string('a', 60_000))).Code);
    }

    [Fact]
    public async Task Get_headers_in_the_peers_order()
    {
        var options = RunningApi.Options with
        {
            HttpExtraHeaders = [new("X-Frame-Options", "DENY"), new("X-Bad", "a\r\nInjected: yes")],
        };
        await using var api = await RunningApi.StartAsync(Nodes.Primary(RunningApi.Clock), options);
        var document = await api.AskAsync("GET", "/primary");
        Assert.Equal(
            ["Server", "Date", "Content-Type", "X-Frame-Options", "Content-Length", "Connection"],
            document.HeaderNames
        );
        Assert.Equal("application/json", document.Header("Content-Type"));
        Assert.Equal("HaAgent/0.0.0", document.Header("Server"));
        Assert.Equal("text/plain", (await api.AskAsync("GET", "/metrics")).Header("Content-Type"));
        var page = await api.AskAsync("POST", "/nothing");
        Assert.DoesNotContain("X-Frame-Options", page.HeaderNames);
    }

    [Theory]
    [InlineData("Minimal", "Patroni/4.1.4")]
    [InlineData("productonly", "Patroni")]
    [InlineData("ORIGINAL", "HaAgent/0.0.0")]
    [InlineData("else", "HaAgent/0.0.0")]
    public async Task Name_the_server_as_configured(string tokens, string expected)
    {
        var options = RestApiOptions.Read(
            new JsonObject
            {
                ["restapi"] = new JsonObject { ["listen"] = "127.0.0.1:0", ["server_tokens"] = tokens },
            }
        );
        await using var api = await RunningApi.StartAsync(status: null, options);
        Assert.Equal(expected, (await api.AskAsync("GET", "/")).Header("Server"));
    }

    private static async Task<string> ReadAllAsync(System.Net.Sockets.Socket socket) =>
        await ReadAsync(socket, int.MaxValue);

    private static async Task<string> ReadAsync(System.Net.Sockets.Socket socket, int length)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(20));
        var text = new StringBuilder();
        var buffer = new byte[4096];
        while (text.Length < length)
        {
            var read = await socket.ReceiveAsync(buffer, deadline.Token);
            if (read == 0)
            {
                break;
            }

            text.Append(Encoding.ASCII.GetString(buffer, 0, read));
        }

        return text.ToString();
    }
}
