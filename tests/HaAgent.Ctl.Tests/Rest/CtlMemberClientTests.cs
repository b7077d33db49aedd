using HaAgent.Configuration.Options;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Tests.Rest;

public class CtlMemberClientTests
{
    [Theory]
    [InlineData(
        """{"ctl":{"authentication":{"username":"a","password":"b"}},"restapi":{"authentication":{"username":"c","password":"d"}}}""",
        "Basic YTpi"
    )]
    [InlineData("""{"restapi":{"authentication":{"username":"c","password":"ü"}}}""", "Basic YzrDvA==")]
    [InlineData("""{"ctl":{"authentication":{}}}""", null)]
    public async Task SendsConfiguredCredentials(string configuration, string? header)
    {
        await using var member = new FakeMemberApi((200, "{}"));
        await new InProcessCtl(SampleClusters.ThreeMembers(member.Url)) { Configuration = configuration }.RunAsync(
            "pause",
            "batman"
        );
        Assert.Equal([header], member.Authorizations);
    }

    [Theory]
    [InlineData("POST")]
    [InlineData("DELETE")]
    public async Task ReportsRequestAsSent_WhenMemberExitsWithoutResponse(string method)
    {
        var token = TestContext.Current.CancellationToken;
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        listener.Start();
        var member = new Member { Name = new NodeName("n0"), ApiUrl = $"http://{listener.LocalEndpoint}/patroni" };
        using var api = new CtlMemberClient(new CtlOptions(), TimeProvider.System, token);

        var reply = api.SendAsync(new HttpMethod(method), member, "restart", body: null, TimeSpan.FromMinutes(1));
        using (var connection = await listener.AcceptTcpClientAsync(token))
        {
            using var request = new StreamReader(connection.GetStream());
            while (await request.ReadLineAsync(token) is { Length: > 0 }) { }

            listener.Stop();
        }

        Assert.Equal((null, false), ((await reply).Status, (await reply).IsUnsent));
    }

    [Fact]
    public async Task TimesOut_WhenMemberNeverResponds()
    {
        using var unresponsive = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        unresponsive.Start();
        var member = new Member { Name = new NodeName("n0"), ApiUrl = $"http://{unresponsive.LocalEndpoint}/patroni" };
        using var api = new CtlMemberClient(
            new CtlOptions(),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        var response = await api.SendAsync(
            HttpMethod.Post,
            member,
            "switchover",
            body: null,
            TimeSpan.FromMilliseconds(300)
        );
        Assert.Equal((MemberFailure.Timeout, false), (response.Failure, response.IsUnsent));
    }

    [Theory]
    [InlineData(null, "n0 has published no api_url")]
    [InlineData("localhost:8008", "n0 has published an api_url that is not a URL: localhost:8008")]
    public async Task ReportsUnreachable_WhenApiUrlIsMissingOrInvalid(string? url, string reason)
    {
        using var api = new CtlMemberClient(
            new CtlOptions(),
            TimeProvider.System,
            TestContext.Current.CancellationToken
        );
        var response = await api.SendAsync(
            HttpMethod.Get,
            new Member { Name = new NodeName("n0"), ApiUrl = url },
            "patroni",
            body: null
        );
        Assert.Equal(new MemberReply(Status: null, reason, MemberFailure.UnusableUrl, IsUnsent: true), response);
    }
}
