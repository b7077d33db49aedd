using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.Rest.Http;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.Http;

public class HttpProtocolTests
{
    [Theory]
    [InlineData("OPTIONS / HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK")]
    [InlineData("HEAD /primary HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK")]
    [InlineData("OPTIONS /replica HTTP/1.0\r\n\r\n", "HTTP/1.1 503 Service Unavailable")]
    [InlineData("GET /liveness HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK")]
    [InlineData("OPTIONS /primary HTTP/1.1\r\nConnection: close\r\n\r\n", "HTTP/1.1 200 OK")]
    [InlineData("\r\nOPTIONS / HTTP/1.0\n\n", "HTTP/1.1 200 OK")]
    [InlineData("HEAD / HTTP/1.1\r\nConnection: keep-alive\r\n\r\nHEAD /replica HTTP/1.0\r\n\r\n", "HTTP/1.1 200 OK")]
    public async Task ReturnsNoBody_ForHealthCheckWithoutHost(string request, string expected)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        using var socket = await api.ConnectAsync();
        await socket.SendAsync(Encoding.ASCII.GetBytes(request));
        var response = await TestApiServer.ReadToEndAsync(socket);
        Assert.Equal((expected, "0", ""), (response.StatusLine, response.Header("Content-Length"), response.Body));
    }

    /// <summary>
    /// Kestrel would reject all of these requests, but the API must accept them. A rejected health check would remove a
    /// healthy primary from the load balancer.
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
    public async Task RespondsAndCloses_WhenRequestIsNonstandard(string request, int expected)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var body = request.Contains("\r\n\r\n", StringComparison.Ordinal) ? "" : "\r\n";
        var response = await api.SendRawAsync(request + body + "GET /never HTTP/1.1\r\nHost: n1\r\n\r\n");
        Assert.Equal(expected, response.Code);
        Assert.Contains("Connection: close", response.Headers);
        Assert.DoesNotContain("HTTP/1.", response.Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n1")]
    [InlineData("n_1.example:8008")]
    [InlineData("10.0.0.1:8008")]
    [InlineData("[fd00::1]:8008")]
    [InlineData("")]
    public async Task KeepsConnectionOpen_WhenRequestIsValid(string host)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var keepAliveRequest = $"OPTIONS / HTTP/1.1\r\nHost: {host}\r\n";
        var responses = await api.SendRawAsync(
            $"{keepAliveRequest}\r\n{keepAliveRequest}Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n{keepAliveRequest}Connection: close\r\n\r\n"
        );
        Assert.Equal(3, (responses.StatusLine + responses.Body).Split("HTTP/1.1 200 OK").Length - 1);
    }

    /// <summary>
    /// Tools that read a request from standard input half-close the connection after sending the request.
    /// </summary>
    [Fact]
    public async Task Responds_WhenClientHasHalfClosed()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        api.Postgres.IsHung = true; // Delays the response until after the half-close.
        using var socket = await api.ConnectAsync();
        await socket.SendAsync("GET /patroni HTTP/1.0\r\n\r\n"u8.ToArray());
        socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
        Assert.Equal(200, (await TestApiServer.ReadToEndAsync(socket)).Code);
    }

    /// <summary>Covers both an endpoint that reads the body and one that does not.</summary>
    [Theory]
    [InlineData("PATCH /config")]
    [InlineData("GET /primary")]
    public async Task RespondsTheSame_WhenClientHalfClosesAfterBody(string line)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var codes = new List<int>();
        foreach (var halfCloses in (bool[])[false, true])
        {
            using var socket = await api.ConnectAsync();
            await socket.SendAsync(
                System.Text.Encoding.ASCII.GetBytes(
                    $"{line} HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 13\r\n\r\n{{\"pause\":tru}}"
                )
            );
            if (halfCloses)
            {
                socket.Shutdown(System.Net.Sockets.SocketShutdown.Send);
            }

            codes.Add((await TestApiServer.ReadToEndAsync(socket)).Code);
        }

        Assert.NotEqual(0, codes[0]);
        Assert.Equal(codes[0], codes[1]);
    }

    [Fact]
    public async Task ServesSeveralRequestsOnOneConnection()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        using var socket = await api.ConnectAsync();
        await socket.SendAsync("OPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        Assert.Equal(200, await ReadCodeAsync(socket));
        await socket.SendAsync("OPTIONS / HTTP/1.1\r\nHost: a\r\n\r\n"u8.ToArray());
        Assert.Equal(200, await ReadCodeAsync(socket));
        await socket.SendAsync(
            "HEAD /replica HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\nGET /never HTTP/1.1\r\n\r\n"u8.ToArray()
        );
        var last = await TestApiServer.ReadToEndAsync(socket);
        Assert.Equal((503, ""), (last.Code, last.Body));
    }

    [Fact]
    public async Task HandlesPipelinedAndFragmentedRequests()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        using var socket = await api.ConnectAsync();
        foreach (
            var piece in (string[])
                ["OPTIO", "NS / HT", "TP/1.1\r\nHo", "st: a\r", "\n\r\nHEAD /repl", "ica HTTP/1.0\r\n\r", "\n"]
        )
        {
            await socket.SendAsync(Encoding.ASCII.GetBytes(piece));
        }

        var first = await TestApiServer.ReadToEndAsync(socket);
        Assert.Equal((200, 503), (first.Code, RawResponse.Parse(first.Body).Code));
    }

    [Theory]
    [InlineData("GET /primary HTTP/1.1\r\n\r\n")]
    [InlineData("GET /primary HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")]
    public async Task IgnoresLeadingEmptyLines(string request)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.Equal(200, (await api.SendRawAsync("\r\n\r\n" + request)).Code);
    }

    /// <summary>An empty line ends the headers only after the request line has begun.</summary>
    [Theory]
    [InlineData("\r\n\r\n", "GET /primary HTTP/1.1\r\n\r\n")]
    [InlineData("\r\n\r\nGET /pri", "mary HTTP/1.1\r\n\r\n")]
    [InlineData("\n\r", "\n\nGET /primary HTTP/1.1\r\n\r\n")]
    public async Task WaitsForRequest_AfterLeadingEmptyLines(string first, string rest)
    {
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(Encoding.ASCII.GetBytes(first), TestContext.Current.CancellationToken);
        var inspection = RequestHead.ReadAsync(pipe.Reader.AsStream(), TestContext.Current.CancellationToken);
        await pipe.Writer.WriteAsync(Encoding.ASCII.GetBytes(rest), TestContext.Current.CancellationToken);
        Assert.Equal("/primary", (await inspection).Repair().Target);
    }

    [Theory]
    [InlineData("GET /primary", 400)]
    [InlineData("GET", 400)]
    [InlineData("GET / HTTP/x", 400)]
    [InlineData("GET / HTTP/2.0", 505)]
    [InlineData("GET / HTTP/1.1\r\nno colon here", 400)]
    [InlineData("POST /switchover HTTP/1.1\r\nContent-Length: 1\r\nContent-Length: 2", 400)]
    [InlineData("POST /switchover HTTP/1.1\r\nContent-Length: -1", 400)]
    public async Task ReturnsError_WhenRequestIsMalformed(string head, int expected)
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        var response = await api.SendRawAsync(head + "\r\n\r\n");
        Assert.Equal(expected, response.Code);
    }

    [Fact]
    public async Task RejectsRequest_WhenLineOrHeadersExceedLimits()
    {
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock));
        Assert.Equal(414, (await api.SendAsync("GET", "/" + new string('a', 70_000))).Code);
        Assert.Equal(414, (await api.SendRawAsync($"GET {new string('a', 400_000)} HTTP/1.1\r\n\r\n")).Code);
        var headers = string.Concat(Enumerable.Range(0, 101).Select(i => $"X-{i}: 1\r\n"));
        Assert.Equal(431, (await api.SendRawAsync($"GET / HTTP/1.1\r\n{headers}\r\n")).Code);
        Assert.Equal(431, (await api.SendRawAsync($"GET / HTTP/1.1\r\nX: {new string('a', 200_000)}\r\n\r\n")).Code);
        Assert.Equal(503, (await api.SendAsync("GET", "/" + new string('a', 60_000))).Code);
    }

    [Fact]
    public async Task SendsValidExtraHeaders()
    {
        var options = TestApiServer.Options with
        {
            HttpExtraHeaders =
            [
                new("X-Frame-Options", "DENY"),
                new("Content-Length", "x"),
                new("X-Bad", "a\r\nInjected: yes"),
            ],
        };
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), options);
        var document = await api.SendAsync("GET", "/primary");
        Assert.Equal((200, "DENY"), (document.Code, document.Header("X-Frame-Options")));
        Assert.DoesNotContain("Injected", document.HeaderNames);
        Assert.Equal("application/json", document.Header("Content-Type"));
        Assert.Equal("HaAgent/0.0.0", document.Header("Server"));
        Assert.Equal("text/plain", (await api.SendAsync("GET", "/metrics")).Header("Content-Type"));
    }

    [Theory]
    [InlineData("Minimal", "Patroni/4.1.4")]
    [InlineData("productonly", "Patroni")]
    [InlineData("ORIGINAL", "HaAgent/0.0.0")]
    [InlineData("else", "HaAgent/0.0.0")]
    public async Task SetsServerHeaderAsConfigured(string tokens, string expected)
    {
        var options = RestApiOptions.Read(
            new JsonObject
            {
                ["restapi"] = new JsonObject { ["listen"] = "127.0.0.1:0", ["server_tokens"] = tokens },
            }
        );
        await using var api = await TestApiServer.StartAsync(status: null, options);
        Assert.Equal(expected, (await api.SendAsync("GET", "/")).Header("Server"));
    }

    /// <summary>Reads one response without a body.</summary>
    private static async Task<int> ReadCodeAsync(System.Net.Sockets.Socket socket)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(TimeSpan.FromSeconds(20));
        var text = new StringBuilder();
        var buffer = new byte[4096];
        while (!text.ToString().EndsWith("\r\n\r\n", StringComparison.Ordinal))
        {
            var read = await socket.ReceiveAsync(buffer, deadline.Token);
            if (read == 0)
            {
                break;
            }

            text.Append(Encoding.ASCII.GetString(buffer, 0, read));
        }

        return RawResponse.Parse(text.ToString()).Code;
    }
}
