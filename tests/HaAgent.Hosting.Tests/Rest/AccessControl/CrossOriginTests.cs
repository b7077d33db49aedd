using HaAgent.Core.State.Requests;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class CrossOriginTests
{
    [Theory]
    [InlineData("Host: 127.0.0.1:8008|Origin: https://evil.example")]
    [InlineData("Host: 127.0.0.1:8008|Origin: http://127.0.0.1:3000")]
    [InlineData("Host: 127.0.0.1:8008|Origin: null")]
    [InlineData("Host: 127.0.0.1:8008|Origin: http://127.0.0.1:8008|Origin: https://evil.example")]
    [InlineData("Host: 127.0.0.1:8008|Sec-Fetch-Site: cross-site")]
    [InlineData("Host: 127.0.0.1:8008|Sec-Fetch-Site: same-site")]
    [InlineData("Host: 127.0.0.1:8008|Referer: https://evil.example/page")]
    [InlineData("Origin: http://127.0.0.1:8008")]
    [InlineData("Host: rebound.example:8008|Origin: http://rebound.example:8008|Sec-Fetch-Site: same-origin")]
    public async Task RefusesRestart_WhenRequestIsCrossOrigin(string headers)
    {
        await using var api = await SecuredApi.StartAsync();
        api.RequestQueue.Enqueued += () =>
            api.RequestQueue.GetPending()[0].Reject(RequestOutcome.Unavailable, "The request reached the HA loop.");
        Assert.Equal(403, (await api.SendBodyAsync("POST", "/restart", "{}", ToHeaderLines(headers))).Code);
    }

    [Fact]
    public async Task RefusesCrossOriginRequest_EvenWithValidPassword()
    {
        await using var api = await SecuredApi.StartAsync(SecuredApi.Password);
        var headers = ToHeaderLines("Host: db1:8008|Origin: https://evil.example") + SecuredApi.PasswordHeader;
        Assert.Equal(403, (await api.SendBodyAsync("POST", "/reload", "", headers)).Code);
    }

    [Theory]
    [InlineData("", "Host: any.example:8008|User-Agent: curl/8.5.0")]
    [InlineData("", "Host: 127.0.0.1:8008|Origin: http://127.0.0.1:8008|Sec-Fetch-Site: same-origin")]
    [InlineData("", "Host: [::1]:8008|Origin: http://[::1]:8008")]
    [InlineData("", "Host: localhost:8008|Origin: http://localhost:8008")]
    [InlineData("connect_address: 'db1:8008'", "Host: DB1:8008|Origin: http://db1:8008")]
    [InlineData(SecuredApi.Password, "Host: proxy.example|Origin: https://proxy.example")]
    public async Task Accepts_WhenRequestIsSameOriginOrNotFromBrowser(string restapi, string headers)
    {
        await using var api = await SecuredApi.StartAsync(restapi);
        var response = await api.SendBodyAsync(
            "POST",
            "/reload",
            "",
            ToHeaderLines(headers) + SecuredApi.PasswordHeader
        );
        Assert.Equal(202, response.Code);
    }

    [Fact]
    public async Task ServesHealthChecks_FromAnyOrigin()
    {
        await using var api = await SecuredApi.StartAsync();
        Assert.Equal(200, (await api.SendRawAsync("GET /primary HTTP/1.0\r\nOrigin: null\r\n\r\n")).Code);
    }

    [Theory]
    [InlineData("""{"<script>alert(1)</script>":1}""")]
    [InlineData("""{"postgres_version":"<script>alert(1)</script>"}""")]
    public async Task RespondsInPlainText_WhenResponseEchoesMarkup(string body)
    {
        await using var api = await SecuredApi.StartAsync();
        var response = await api.SendBodyAsync("POST", "/restart", body);
        Assert.Contains("<script>", response.Body, StringComparison.Ordinal);
        Assert.Equal("text/plain; charset=utf-8", response.Header("Content-Type"));
        Assert.Equal("nosniff", response.Header("X-Content-Type-Options"));
    }

    private static string ToHeaderLines(string headers) =>
        headers.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n";
}
