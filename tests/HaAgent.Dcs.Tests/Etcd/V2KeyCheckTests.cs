using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.V2;
using HaAgent.Dcs.Tests.Support;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests.Etcd;

/// <summary>Tests the check for a cluster's keys in etcd's v2 key space, which the v3 API cannot see.</summary>
public sealed class V2KeyCheckTests
{
    private const string Path = "/v2/keys/service/batman";

    [Fact]
    public async Task FindsKeysAndIgnoresEmptyDirectories()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { EnableV2Api = true });
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);
        Assert.IsType<V2KeysResult.None>(await CheckAsync(agent));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new(etcd.Members[0].ClientUrl),
        };
        await PutAsync("/leader");
        var found = Assert.IsType<V2KeysResult.Found>(await CheckAsync(agent));
        Assert.Equal(etcd.Members[0].ClientUrl + Path, found.Url);

        // A deleted cluster leaves empty directories behind.
        await PutAsync("/members/a");
        await http.DeleteAsync(new Uri(Path + "/leader", UriKind.Relative), EtcdTestAgent.Cancellation);
        Assert.IsType<V2KeysResult.Found>(await CheckAsync(agent));
        await http.DeleteAsync(new Uri(Path + "/members/a", UriKind.Relative), EtcdTestAgent.Cancellation);
        Assert.IsType<V2KeysResult.None>(await CheckAsync(agent));

        async Task PutAsync(string key)
        {
            using var value = new StringContent("value=a", Encoding.ASCII, "application/x-www-form-urlencoded");
            (
                await http.PutAsync(new Uri(Path + key, UriKind.Relative), value, EtcdTestAgent.Cancellation)
            ).EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task ReportsNone_OnlyWhenAllMembersRespond()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { Members = 3 });
        await using var agent = await EtcdTestAgent.StartReadyAsync("a", etcd.Hosts);
        Assert.IsType<V2KeysResult.None>(await CheckAsync(agent));
        await etcd.Members[2].KillAsync();
        Assert.IsType<V2KeysResult.Unknown>(await CheckAsync(agent));

        // An agent with only one configured endpoint also queries the other members.
        await using var singleEndpointAgent = await EtcdTestAgent.StartReadyAsync(
            "b",
            etcd.Members[0].Endpoint,
            section: new() { ["use_proxies"] = true }
        );
        Assert.IsType<V2KeysResult.Unknown>(await CheckAsync(singleEndpointAgent));
        await etcd.KillAllAsync();
        Assert.IsType<V2KeysResult.Unknown>(await CheckAsync(agent));
    }

    [Fact]
    public void IgnoresUrlsSharedBySeveralMembers()
    {
        var list = new MemberListResponse
        {
            Header = new() { MemberId = 2 },
            Members =
            {
                new Member { ID = 1, ClientURLs = { "http://a:1", "http://localhost:2379" } },
                new Member { ID = 2, ClientURLs = { "http://localhost:2379" } },
                new Member { ID = 3, ClientURLs = { "http://localhost:2379" } },
                new Member { ID = 4 }, // Added, but never started.
            },
        };
        var responder = new Uri("http://b:1");
        Assert.Equal(
            "http://a:1/, http://b:1/, ",
            Format(V2KeyCheck.GetMemberAddresses(list, responder, isProxy: false))
        );
        Assert.Equal(
            "http://a:1/, , , http://b:1/",
            Format(V2KeyCheck.GetMemberAddresses(list, responder, isProxy: true))
        );

        static string Format(ImmutableArray<ImmutableArray<Uri>> members) =>
            string.Join(", ", members.Select(urls => string.Join(' ', urls)));
    }

    [Fact]
    public async Task FailsWithoutWaiting_WhenResponseIsTooLarge()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var accepting = server.AcceptTcpClientAsync(EtcdTestAgent.Cancellation);
        var options = EtcdOptions.Read(new() { ["host"] = server.LocalEndpoint.ToString() }, "batman", "service", "a");
        var pendingCheck = V2KeyCheck.QueryAsync(
            options,
            [options.Endpoints],
            EtcdTestAgent.WaitTimeout,
            TimeProvider.System,
            EtcdTestAgent.Cancellation
        );
        using var client = await accepting;
        await client
            .GetStream()
            .WriteAsync(
                "HTTP/1.1 200 OK\r\nContent-Length: 2000000000\r\n\r\n"u8.ToArray(),
                EtcdTestAgent.Cancellation
            );
        Assert.DoesNotContain(
            "timed out",
            Assert.IsType<V2KeysResult.Unknown>(await pendingCheck).Reason,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(404, "404 page not found\n", V2KeyCheck.Answer.NotServed)]
    [InlineData(404, "<html>404 Not Found nginx</html>", V2KeyCheck.Answer.Unknown)]
    [InlineData(
        404,
        """{"errorCode":100,"message":"Key not found","cause":"/service","index":5}""",
        V2KeyCheck.Answer.NoKeys
    )]
    [InlineData(404, """{"errorCode":300}""", V2KeyCheck.Answer.Unknown)]
    [InlineData(401, """{"message":"Insufficient credentials"}""", V2KeyCheck.Answer.Unknown)]
    [InlineData(500, """{"errorCode":300,"message":"Raft Internal Error"}""", V2KeyCheck.Answer.Unknown)]
    [InlineData(200, "", V2KeyCheck.Answer.Unknown)]
    [InlineData(200, "[]", V2KeyCheck.Answer.Unknown)]
    [InlineData(
        200,
        """{"node":{"key":"/a","dir":true,"nodes":[{"key":"/a/b","dir":true}]}}""",
        V2KeyCheck.Answer.NoKeys
    )]
    [InlineData(
        200,
        """{"node":{"key":"/a","dir":true,"nodes":[{"key":"/a/b","dir":true},{"key":"/a/c","value":""}]}}""",
        V2KeyCheck.Answer.HasKeys
    )]
    internal void TrustsOnlyResponsesFromEtcd(int code, string body, V2KeyCheck.Answer expected) =>
        Assert.Equal(expected, V2KeyCheck.ParseResponse(code, body));

    [Theory]
    [InlineData(
        typeof(V2KeysResult.Found),
        V2KeyCheck.Answer.Unknown,
        V2KeyCheck.Answer.NotServed,
        V2KeyCheck.Answer.HasKeys
    )]
    [InlineData(
        typeof(V2KeysResult.None),
        V2KeyCheck.Answer.Unknown,
        V2KeyCheck.Answer.Unknown,
        V2KeyCheck.Answer.NoKeys
    )]
    [InlineData(typeof(V2KeysResult.None), V2KeyCheck.Answer.NotServed, V2KeyCheck.Answer.NotServed)]
    [InlineData(typeof(V2KeysResult.Unknown), V2KeyCheck.Answer.NotServed, V2KeyCheck.Answer.Unknown)]
    [InlineData(typeof(V2KeysResult.Unknown), V2KeyCheck.Answer.Unknown, V2KeyCheck.Answer.Unknown)]
    internal void CombinesResultsOfAllMembers(Type expected, params V2KeyCheck.Answer[] answers) =>
        Assert.IsType(expected, V2KeyCheck.CombineResults([.. answers.Select(answer => ("http://a", answer, ""))]));

    private static Task<V2KeysResult> CheckAsync(EtcdTestAgent agent) =>
        agent.Dcs.CheckV2KeysAsync(TimeSpan.FromSeconds(10), EtcdTestAgent.Cancellation);
}
