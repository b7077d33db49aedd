using HaAgent.Tests.Given;

namespace HaAgent.Tests.Rest.Security;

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
    public async Task RefusesARestart_WhenAnotherSitesPageSendsIt(string headers)
    {
        await using var api = await SecuredApi.StartAsync();
        api.Mailbox.Posted += () => api.Mailbox.Open()[0].Refuse(503, "The request reached the HA loop.");
        Assert.Equal(403, (await api.SendBodyAsync("POST", "/restart", "{}", Lines(headers))).Code);
    }

    [Fact]
    public async Task Refuses_WhenTheBrowserAddsThePassword()
    {
        await using var api = await SecuredApi.StartAsync(SecuredApi.Password);
        var headers = Lines("Host: db1:8008|Origin: https://evil.example") + SecuredApi.PasswordHeader;
        Assert.Equal(403, (await api.SendBodyAsync("POST", "/reload", "", headers)).Code);
    }

    [Theory]
    [InlineData("", "Host: any.example:8008|User-Agent: curl/8.5.0")]
    [InlineData("", "Host: 127.0.0.1:8008|Origin: http://127.0.0.1:8008|Sec-Fetch-Site: same-origin")]
    [InlineData("", "Host: [::1]:8008|Origin: http://[::1]:8008")]
    [InlineData("", "Host: localhost:8008|Origin: http://localhost:8008")]
    [InlineData("connect_address: 'db1:8008'", "Host: DB1:8008|Origin: http://db1:8008")]
    [InlineData(SecuredApi.Password, "Host: proxy.example|Origin: https://proxy.example")]
    public async Task Accepts_WhenTheClientIsNoBrowserOrThePageIsTheAgentsOwn(string restapi, string headers)
    {
        await using var api = await SecuredApi.StartAsync(restapi);
        var answer = await api.SendBodyAsync("POST", "/reload", "", Lines(headers) + SecuredApi.PasswordHeader);
        Assert.Equal(202, answer.Code);
    }

    [Fact]
    public async Task AnswersHealthChecks_WhateverTheirOrigin()
    {
        await using var api = await SecuredApi.StartAsync();
        Assert.Equal(200, (await api.SendRawAsync("GET /primary HTTP/1.0\r\nOrigin: null\r\n\r\n")).Code);
    }

    [Theory]
    [InlineData("""{"<script>alert(1)</script>":1}""")]
    [InlineData("""{"postgres_version":"<script>alert(1)</script>"}""")]
    public async Task AnswersInPlainText_WhenTheAnswerRepeatsMarkup(string body)
    {
        await using var api = await SecuredApi.StartAsync();
        var answer = await api.SendBodyAsync("POST", "/restart", body);
        Assert.Contains("<script>", answer.Body, StringComparison.Ordinal);
        Assert.Equal("text/plain; charset=utf-8", answer.Header("Content-Type"));
        Assert.Equal("nosniff", answer.Header("X-Content-Type-Options"));
    }

    private static string Lines(string headers) => headers.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n";
}
