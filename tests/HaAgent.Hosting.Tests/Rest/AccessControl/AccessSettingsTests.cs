using HaAgent.Configuration.Options;
using HaAgent.Features.Health.Checks;
using HaAgent.Shared.Agents;
using Microsoft.Extensions.Logging;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

public class AccessSettingsTests
{
    private const string Unresolvable = "no-such-host.invalid";

    private static CancellationToken TestToken => TestContext.Current.CancellationToken;

    [Fact]
    public async Task RequiresPassword_WhenSetWithLegacyAuthKey()
    {
        await using var api = await SecuredApi.StartAsync("auth: 'admin:pw'");
        Assert.Equal(401, (await api.SendBodyAsync("PATCH", "/config", """{"ttl":40}""")).Code);
        Assert.Empty(api.Dcs.Writes);
        var response = await api.SendBodyAsync("PATCH", "/config", """{"ttl":40}""", SecuredApi.PasswordHeader);
        Assert.Equal(200, response.Code);
    }

    [Fact]
    public async Task DeniesEveryAddress_WhenNoAllowlistEntryResolves()
    {
        using var log = new CapturedLog();
        await using var api = await SecuredApi.StartAsync($"allowlist: [{Unresolvable}]", logs: log);
        Assert.Equal(403, (await api.SendAsync("POST", "/reload")).Code);
        Assert.Contains(Unresolvable, Assert.Single(log.GetLines(LogLevel.Warning)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task AllowsOtherAllowlistEntries_WhenOneDoesNotResolve()
    {
        var external = SecuredApi.GetExternalAddress();
        await using var api = await SecuredApi.StartAsync($"allowlist: [{Unresolvable}, {external}/255.255.255.255]");
        Assert.Equal(403, (await api.SendAsync("POST", "/reload")).Code);
        api.Source = external;
        Assert.Equal(202, (await api.SendAsync("POST", "/reload")).Code);
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("allowlist: [0.0.0.0/0]", 1)]
    [InlineData("allowlist: [10.0.0.0/8]", 0)]
    [InlineData("allowlist_include_members: true", 0)]
    [InlineData(SecuredApi.Password, 0)]
    public void ReportsAnApiThatNothingProtects_UnlessItListensOnLoopback(string restapi, int warnings)
    {
        Assert.Equal([.. Enumerable.Repeat("api_open", warnings), "tls_off"], FindProblems("0.0.0.0"));
        Assert.Empty(FindProblems("::1"));

        IEnumerable<string> FindProblems(string host) =>
            HostChecks
                .CheckApi(SecuredApi.ParseOptions(restapi) with { ListenHost = host })
                .Select(finding => finding.Id);
    }

    [Fact]
    public async Task KeepsTheListenAddress_WhenTheNewTlsSettingsAreRefused()
    {
        await using var api = await SecuredApi.StartAsync();
        var before = api.Api.Addresses;
        var tls = new RestTlsOptions("/nowhere", null, null, "/nowhere", null, ClientVerification.Required);
        await api.Api.ApplyAsync(SecuredApi.ParseOptions() with { ListenHost = "0.0.0.0", Tls = tls }, TestToken);
        Assert.Equal(before, api.Api.Addresses);
    }
}
