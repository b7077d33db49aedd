using HaAgent.Configuration.Options;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Rest;

public class MemberApiTests
{
    [Theory]
    [InlineData(
        """{"ctl":{"authentication":{"username":"a","password":"b"}},"restapi":{"authentication":{"username":"c","password":"d"}}}""",
        "Basic YTpi"
    )]
    [InlineData("""{"restapi":{"authentication":{"username":"c","password":"ü"}}}""", "Basic YzrDvA==")]
    [InlineData("""{"ctl":{"authentication":{}}}""", null)]
    public async Task Are_shown_the_configured_credentials(string configuration, string? header)
    {
        await using var member = new RestMember((200, "{}"));
        await new Call(Given.Three(member.Url)) { Configuration = configuration }.RunAsync("pause", "batman");
        Assert.Equal([header], member.Authorizations);
    }

    [Fact]
    public async Task Are_silent_when_they_take_a_request_and_never_answer()
    {
        using var deaf = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        deaf.Start();
        var member = new Member { Name = new NodeName("n0"), ApiUrl = $"http://{deaf.LocalEndpoint}/patroni" };
        using var api = new MemberApi(new CtlOptions(), TimeProvider.System);
        var answer = await api.SendAsync(
            HttpMethod.Post,
            member,
            "switchover",
            body: null,
            TimeSpan.FromMilliseconds(300),
            TestContext.Current.CancellationToken
        );
        Assert.IsType<ApiAnswer.TimedOut>(answer);
    }

    [Theory]
    [InlineData(null, "n0 has published no api_url")]
    [InlineData("localhost:8008", "n0 has published an api_url that is not a URL: localhost:8008")]
    public async Task Cannot_be_reached_without_an_address(string? url, string why)
    {
        using var api = new MemberApi(new CtlOptions(), TimeProvider.System);
        var answer = await api.SendAsync(
            HttpMethod.Get,
            new Member { Name = new NodeName("n0"), ApiUrl = url },
            "patroni",
            body: null,
            MemberApi.Promptly,
            TestContext.Current.CancellationToken
        );
        Assert.Equal(new ApiAnswer.Unreachable(why), answer);
    }
}
