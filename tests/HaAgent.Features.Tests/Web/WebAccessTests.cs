using HaAgent.Shared.Agents;
using HaAgent.Testing;
using HaAgent.Testing.Etcd;
using Microsoft.Extensions.Logging;

namespace HaAgent.Features.Tests.Web;

[Quick]
public class WebAccessTests
{
    private const string Confirmed = """{"leader": "n1"}""";
    private const string Authorization = SecuredApi.PasswordHeader;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("", false)]
    [InlineData("allowlist: [127.0.0.1]", false)]
    [InlineData(SecuredApi.Password, true)]
    public async Task RefusesActions_WhenReadOnly(string restapi, bool isReadOnly)
    {
        await using var page = await TestWebPage.StartAsync(restapi, isReadOnly);

        var (code, text) = await page.PostAsync("pause", Confirmed, Authorization);

        Assert.Equal(403, code);
        Assert.Equal(text, (string?)(await page.GetJsonAsync("/api/access"))["read_only_reason"]);
        Assert.Empty(page.Rest.Dcs.Writes);
    }

    [Theory]
    [InlineData(401, Confirmed)]
    [InlineData(401, Confirmed, "Authorization: Basic YWRtaW46eHg=")]
    [InlineData(403, Confirmed, Authorization, "Origin: http://attacker.example")]
    [InlineData(403, Confirmed, Authorization, "Sec-Fetch-Site: same-site")]
    [InlineData(415, Confirmed, Authorization, "Content-Type: text/plain")]
    [InlineData(400, "{", Authorization)]
    [InlineData(400, """{"leader": "n1", "candidate": "n2"}""", Authorization)]
    [InlineData(409, """{"leader": "n2"}""", Authorization)]
    public async Task RefusesInvalidAction(int expected, string body, params string[] headers)
    {
        await using var page = await TestWebPage.StartAsync(SecuredApi.Password);

        Assert.Equal(expected, (await page.PostAsync("pause", body, headers)).Code);
        Assert.Empty(page.Rest.Dcs.Writes);
        Assert.Empty(page.Log.Exceptions);
    }

    [Theory]
    [InlineData("attacker.example", 403)]
    [InlineData("127.0.0.1.attacker.example:80", 403)]
    [InlineData("a$b.attacker.example", 400)]
    [InlineData("xn--a.example", 403)]
    [InlineData("Proxy.example:8443", 200)]
    [InlineData("localhost:9", 200)]
    [InlineData("[::1]:9", 200)]
    public async Task ServesOnlyKnownHosts(string host, int expected)
    {
        await using var page = await TestWebPage.PrepareAsync(SecuredApi.Password);
        page.Apply(new() { Listen = ("127.0.0.1", page.Port), AllowedHosts = "other.example,proxy.example" });
        await page.WaitForLogAsync(LogLevel.Information, "The web page is at");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.TryAddWithoutValidation("Host", host);

        using var response = await http.GetAsync($"http://127.0.0.1:{page.Port}/api/access", Cancellation);

        Assert.Equal(expected, (int)response.StatusCode);
    }

    [Fact]
    public async Task LimitsFailedLogins()
    {
        await using var page = await TestWebPage.StartAsync(SecuredApi.Password);

        await Eventually.HoldsAsync(
            "the limit is reached",
            TestWebPage.Timeout,
            async () => (await page.PostAsync("pause", Confirmed, "Authorization: Basic YTpi")).Code == 429,
            Cancellation
        );
    }

    [Fact]
    public async Task AppliesReloadedAllowlist()
    {
        await using var page = await TestWebPage.StartAsync(SecuredApi.Password);
        var restricted = SecuredApi.ParseOptions($"{SecuredApi.Password}, allowlist: [192.0.2.1]");
        await page.Rest.Api.ApplyAsync(restricted, Cancellation);

        Assert.Equal((403, "Access is denied"), await page.PostAsync("pause", Confirmed, Authorization));
    }

    [Fact]
    public async Task PausesCluster_AndRevealsNoSecret()
    {
        await using var page = await TestWebPage.StartAsync(SecuredApi.Password);
        page.Rest.Dcs.SetConfig("""{"postgresql": {"parameters": {"archive_command": "PGPASSWORD=hunter2 save"}}}""");

        Assert.Equal((200, "The cluster is paused."), await page.PostAsync("pause", Confirmed, Authorization));

        var snapshot = await page.WaitForSnapshotAsync("the pause", cluster => cluster["config"]!["pause"] is not null);
        Assert.Contains("archive_command", snapshot.ToJsonString(), StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", snapshot.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task RequiresClientCertificateForActions_AfterReloadTurnsTlsOn()
    {
        using var directory = TempDirectory.Create("web");
        var files = TestCertificates.Create(directory.Path);
        await using var page = await TestWebPage.StartAsync();
        var secured = SecuredApi.ParseOptions(
            $"certfile: {files.ServerCertificate}, keyfile: {files.ServerKey}, cafile: {files.CaCertificate}, verify_client: optional"
        );
        await page.Rest.Api.ApplyAsync(secured, Cancellation);

        Assert.Equal(403, await PostOverTlsAsync(hasCertificate: false));
        Assert.Equal(409, await PostOverTlsAsync(hasCertificate: true));
        await Assert.ThrowsAsync<HttpRequestException>(() => page.GetAsync("/"));

        // The request names another leader, so it fails with 409 once it has passed the access rules.
        async Task<int> PostOverTlsAsync(bool hasCertificate)
        {
            var tls = files.CreateClientOptions();
            tls.ClientCertificateContext = hasCertificate ? tls.ClientCertificateContext : null;
            using var http = new HttpClient(new SocketsHttpHandler { SslOptions = tls, UseProxy = false });
            using var body = new StringContent("""{"leader": "n2"}""", mediaType: new("application/json"));
            var url = $"https://127.0.0.1:{page.Port}/api/actions/pause";
            return (int)(await http.PostAsync(url, body, Cancellation)).StatusCode;
        }
    }

    [Theory]
    [InlineData("/", 200)]
    [InlineData("/scripts/views/page.js", 200)]
    [InlineData("/api/access", 200)]
    [InlineData("/api/lag?after=x", 400)]
    [InlineData("/primary", 404)]
    public async Task SetsSecurityHeaders(string path, int code)
    {
        await using var page = await TestWebPage.StartAsync();

        using var response = await page.GetAsync(path);

        Assert.Equal(code, (int)response.StatusCode);
        var policy = Assert.Single(response.Headers.GetValues("Content-Security-Policy"));
        Assert.StartsWith("default-src 'none';", policy, StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
        Assert.Equal(["nosniff"], response.Headers.GetValues("X-Content-Type-Options"));
    }
}
