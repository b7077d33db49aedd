using System.Net;
using System.Net.Sockets;
using System.Text;
using CsCheck;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.Http;

public class HttpFuzzTests
{
    private static readonly Gen<string> Bytes = Gen.String[Gen.Char['\0', '\u00ff'], 0, 12];

    // Endpoints that wait for the HA loop are excluded, because this test has no loop.
    private static readonly Gen<string> Route = MostlyOneOf(
        "GET /primary",
        "GET /replica",
        "OPTIONS /",
        "HEAD /readiness",
        "GET /metrics",
        "GET /config",
        "GET /cluster",
        "PATCH /config",
        "PUT /config",
        "POST /sigterm",
        "GET *",
        "CONNECT a:1",
        "GET http://[::1/x",
        "GET primary"
    );

    private static readonly Gen<string> Suffix = MostlyOneOf(
        "",
        "",
        "",
        "?lag=1MB",
        "?lag=%",
        "?lag=1e999",
        "?lag=99999999999999999999TB",
        "?tag_%ff=%ud800",
        "/%00",
        "/../..",
        ";a#b",
        "?" + new string('&', 9000),
        "?mode=\u00c3"
    );

    private static readonly Gen<string> Version = MostlyOneOf(
        " HTTP/1.1",
        " HTTP/1.1",
        " HTTP/1.0",
        " HTTP/1.0",
        " HTTP/2"
    );

    private static readonly Gen<string> Length = MostlyOneOf(
        "0",
        "2",
        "10",
        "10",
        "11",
        "-1",
        "+10",
        "0x10",
        "1048577",
        "2147483648",
        "9223372036854775808",
        "1, 1",
        ""
    );

    private static readonly Gen<string> Header = Gen.Frequency(
        (3, Length.Select(length => "Content-Length: " + length)),
        (
            2,
            MostlyOneOf("chunked", "chunked", "gzip, chunked", "identity")
                .Select(value => "Transfer-Encoding: " + value)
        ),
        (2, MostlyOneOf("a", "[::1]:1", "\u00ff", "a:b").Select(host => "Host: " + host)),
        (
            3,
            MostlyOneOf(
                "Expect: 100-continue",
                "Connection: Upgrade",
                "Connection: close",
                "Authorization: \u00ff",
                " a"
            )
        )
    );

    private static readonly Gen<string> Body = MostlyOneOf(
        "",
        "",
        "{\"ttl\":30}",
        "{\"ttl\":",
        "0\r\n\r\n",
        "2\r\n{}\r\n0\r\n\r\n",
        "2;x\n{}\r\n",
        "ffffffff\r\n",
        "7fffffff\r\n{",
        "0\r\nA: \u00ff\r\n\r\n",
        "0\r\n:\r\n\r\n"
    );

    private static readonly Gen<string> Request = Gen.Select(
        Route,
        Suffix,
        Version,
        Header.Array[0, 3],
        Body,
        (route, suffix, version, headers, body) =>
            $"{route}{suffix}{version}\r\nHost: a\r\n{string.Concat(headers.Select(line => line + "\r\n"))}\r\n{body}"
    );

    /// <summary>Generates up to three pipelined requests. A quarter of the inputs are truncated.</summary>
    private static readonly Gen<string> Input = Gen.Select(
        Request.Array[1, 3].Select(requests => string.Concat(requests)),
        Gen.Int[0, 400],
        (text, percent) => text[..(text.Length * Math.Min(percent, 100) / 100)]
    );

    [Fact]
    public async Task NeverFailsInternally_ForAnyRequestBytes()
    {
        using var log = new CapturedLog();
        await using var api = await TestApiServer.StartAsync(NodeStatusBuilder.Primary(TestApiServer.Clock), logs: log);
        api.Dcs.SetConfig("{\"ttl\":20}");
        var port = api.Port;

        Fuzz.Check(Input, input =>
        {
            var logged = log.Exceptions.Length;
            Assert.DoesNotMatch(@"HTTP/1\.[01] 500 ", Exchange(port, input));
            Assert.Empty(log.Exceptions.Skip(logged));
        });

        // Use /metrics instead of a health check, because the published status may have expired by now.
        Assert.StartsWith("HTTP/1.1 200 ", Exchange(port, "GET /metrics HTTP/1.0\r\n\r\n"), StringComparison.Ordinal);
        Assert.Empty(log.Exceptions);
        Assert.Empty(log.GetLines(LogLevel.Error));
    }

    private static Gen<string> MostlyOneOf(params string[] values) =>
        Gen.Frequency((19, Gen.Int[0, values.Length - 1].Select(index => values[index])), (1, Bytes));

    /// <summary>
    /// Sends the input, half-closes the socket, and returns everything that the server sends before it closes the
    /// connection. Throws if the server hangs.
    /// </summary>
    private static string Exchange(int port, string input)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.ReceiveTimeout = 30_000;
        socket.Connect(IPAddress.Loopback, port);
        var received = new StringBuilder();
        var buffer = new byte[16384];
        try
        {
            socket.Send(Encoding.Latin1.GetBytes(input));
            socket.Shutdown(SocketShutdown.Send);
            while (socket.Receive(buffer) is var count and > 0)
            {
                received.Append(Encoding.Latin1.GetString(buffer, 0, count));
            }
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.TimedOut)
        {
            // The server may reset a connection that has unread requests.
        }

        return received.ToString();
    }
}
