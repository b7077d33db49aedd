using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using HaAgent.Dcs.Etcd;
using HaAgent.Testing.Etcd;

namespace HaAgent.Dcs.Tests;

/// <summary>Tests the check for keys in etcd's v2 key space.</summary>
public sealed class Keys_of_the_old_protocol
{
    private const string Path = "/v2/keys/service/batman";

    [Fact]
    public async Task Are_found_where_they_are_and_nowhere_else()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { AnswersV2 = true });
        await using var agent = await TestAgent.StartReadyAsync("a", etcd.Hosts);
        Assert.IsType<OldKeys.None>(await AskAsync(agent));

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            BaseAddress = new(etcd.Members[0].ClientUrl),
        };
        await PutAsync("/leader");
        var found = Assert.IsType<OldKeys.Found>(await AskAsync(agent));
        Assert.Equal(etcd.Members[0].ClientUrl + Path, found.Url);

        // A deleted cluster leaves empty directories behind.
        await PutAsync("/members/a");
        await http.DeleteAsync(new Uri(Path + "/leader", UriKind.Relative), TestAgent.Stop);
        Assert.IsType<OldKeys.Found>(await AskAsync(agent));
        await http.DeleteAsync(new Uri(Path + "/members/a", UriKind.Relative), TestAgent.Stop);
        Assert.IsType<OldKeys.None>(await AskAsync(agent));

        async Task PutAsync(string key)
        {
            using var value = new StringContent("value=a", Encoding.ASCII, "application/x-www-form-urlencoded");
            (
                await http.PutAsync(new Uri(Path + key, UriKind.Relative), value, TestAgent.Stop)
            ).EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task Cannot_be_where_no_member_serves_it_and_silence_is_no_answer()
    {
        await using var etcd = await EtcdServers.StartAsync(new() { Members = 3 });
        await using var agent = await TestAgent.StartReadyAsync("a", etcd.Hosts);
        Assert.IsType<OldKeys.None>(await AskAsync(agent));
        await etcd.Members[2].KillAsync();
        Assert.IsType<OldKeys.Unclear>(await AskAsync(agent));

        // An agent with only one configured endpoint also queries the other members.
        await using var narrow = await TestAgent.StartReadyAsync(
            "b",
            etcd.Members[0].Endpoint,
            section: new() { ["use_proxies"] = true }
        );
        Assert.IsType<OldKeys.Unclear>(await AskAsync(narrow));
        await etcd.KillAllAsync();
        Assert.IsType<OldKeys.Unclear>(await AskAsync(agent));
    }

    [Fact]
    public void Are_asked_for_at_addresses_that_lead_to_one_member_each()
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
        var answered = new Uri("http://b:1");
        Assert.Equal("http://a:1/, http://b:1/, ", Text(OldKeySpace.Addresses(list, answered, isProxy: false)));
        Assert.Equal("http://a:1/, , , http://b:1/", Text(OldKeySpace.Addresses(list, answered, isProxy: true)));

        static string Text(ImmutableArray<ImmutableArray<Uri>> members) =>
            string.Join(", ", members.Select(urls => string.Join(' ', urls)));
    }

    [Fact]
    public async Task Are_not_waited_for_when_an_answer_is_endless()
    {
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var accepting = server.AcceptTcpClientAsync(TestAgent.Stop);
        var options = EtcdOptions.Read(new() { ["host"] = server.LocalEndpoint.ToString() }, "batman", "service", "a");
        var asking = OldKeySpace.AskAsync(
            options,
            [options.Endpoints],
            TestAgent.Soon,
            TimeProvider.System,
            TestAgent.Stop
        );
        using var client = await accepting;
        await client
            .GetStream()
            .WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 2000000000\r\n\r\n"u8.ToArray(), TestAgent.Stop);
        Assert.DoesNotContain("timed out", Assert.IsType<OldKeys.Unclear>(await asking).Why, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(404, "404 page not found\n", OldKeySpace.Answer.NotServed)]
    [InlineData(404, "<html>404 Not Found nginx</html>", OldKeySpace.Answer.Unclear)]
    [InlineData(
        404,
        """{"errorCode":100,"message":"Key not found","cause":"/service","index":5}""",
        OldKeySpace.Answer.NoKeys
    )]
    [InlineData(404, """{"errorCode":300}""", OldKeySpace.Answer.Unclear)]
    [InlineData(401, """{"message":"Insufficient credentials"}""", OldKeySpace.Answer.Unclear)]
    [InlineData(500, """{"errorCode":300,"message":"Raft Internal Error"}""", OldKeySpace.Answer.Unclear)]
    [InlineData(200, "", OldKeySpace.Answer.Unclear)]
    [InlineData(200, "[]", OldKeySpace.Answer.Unclear)]
    [InlineData(
        200,
        """{"node":{"key":"/a","dir":true,"nodes":[{"key":"/a/b","dir":true}]}}""",
        OldKeySpace.Answer.NoKeys
    )]
    [InlineData(
        200,
        """{"node":{"key":"/a","dir":true,"nodes":[{"key":"/a/b","dir":true},{"key":"/a/c","value":""}]}}""",
        OldKeySpace.Answer.HasKeys
    )]
    internal void Are_judged_by_what_etcd_itself_says(int code, string body, OldKeySpace.Answer expected) =>
        Assert.Equal(expected, OldKeySpace.Judge(code, body));

    [Theory]
    [InlineData(
        typeof(OldKeys.Found),
        OldKeySpace.Answer.Unclear,
        OldKeySpace.Answer.NotServed,
        OldKeySpace.Answer.HasKeys
    )]
    [InlineData(
        typeof(OldKeys.None),
        OldKeySpace.Answer.Unclear,
        OldKeySpace.Answer.Unclear,
        OldKeySpace.Answer.NoKeys
    )]
    [InlineData(typeof(OldKeys.None), OldKeySpace.Answer.NotServed, OldKeySpace.Answer.NotServed)]
    [InlineData(typeof(OldKeys.Unclear), OldKeySpace.Answer.NotServed, OldKeySpace.Answer.Unclear)]
    [InlineData(typeof(OldKeys.Unclear), OldKeySpace.Answer.Unclear, OldKeySpace.Answer.Unclear)]
    internal void CombinesResultsOfAllMembers(Type expected, params OldKeySpace.Answer[] answers) =>
        Assert.IsType(expected, OldKeySpace.Verdict([.. answers.Select(answer => ("http://a", answer, ""))]));

    private static Task<OldKeys> AskAsync(TestAgent agent) =>
        agent.Dcs.AskOldKeysAsync(TimeSpan.FromSeconds(10), TestAgent.Stop);
}
