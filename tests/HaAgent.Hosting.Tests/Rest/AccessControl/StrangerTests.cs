using HaAgent.Model.Cluster;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

/// <summary>Checks what a host that is no member can do with an unprotected API.</summary>
public class StrangerTests
{
    [Theory]
    [InlineData("PATCH", "/config")]
    [InlineData("PUT", "/config")]
    [InlineData("POST", "/reload")]
    [InlineData("POST", "/restart")]
    [InlineData("DELETE", "/restart")]
    [InlineData("POST", "/switchover")]
    [InlineData("DELETE", "/switchover")]
    [InlineData("POST", "/failover")]
    [InlineData("POST", "/reinitialize")]
    [InlineData("POST", "/allow-wal-loss")]
    public async Task RefusesChange_AndNamesTheSettings(string method, string target)
    {
        await using var api = await StartAsync();

        var response = await api.SendBodyAsync(method, target, """{"ttl":40}""");

        Assert.Equal(403, response.Code);
        Assert.Contains($"not from {api.Source}", response.Body, StringComparison.Ordinal);
        Assert.Contains("restapi.authentication or restapi.allowlist", response.Body, StringComparison.Ordinal);
        Assert.Empty(api.Dcs.Writes);
        Assert.Empty(api.RequestQueue.GetPending());
    }

    [Theory]
    [InlineData("GET", "/primary", 200)]
    [InlineData("GET", "/cluster", 200)]
    [InlineData("GET", "/config", 200)]
    [InlineData("POST", "/check-hba", 200)]
    [InlineData("POST", "/check-effect", 200)]
    [InlineData("POST", "/failsafe", 502)]
    public async Task AnswersReadsAndOtherAgents(string method, string target, int code)
    {
        await using var api = await StartAsync();
        Assert.Equal(code, (await api.SendBodyAsync(method, target, method == "GET" ? "" : """{"ttl":40}""")).Code);
    }

    [Fact]
    public async Task ChecksTheSenderOfWal_ByItsKeyAlone()
    {
        await using var api = await StartAsync();
        var response = await api.SendBodyAsync("POST", "/wal", "x");
        Assert.Equal("Access is denied: the WAL does not come from the leader", response.Body);
    }

    [Theory]
    [InlineData("allowlist: [SOURCE]", "")]
    [InlineData("allowlist: [0.0.0.0/0]", "")]
    [InlineData(SecuredApi.Password, "")]
    [InlineData("", "haagent: {allow_unauthenticated_commands: true}")]
    public async Task AdmitsAnyHost_ThatTheConfigurationAdmits(string restapi, string otherSections)
    {
        var source = SecuredApi.GetExternalAddress();
        var settings = restapi.Replace("SOURCE", $"{source}", StringComparison.Ordinal);
        await using var api = await SecuredApi.StartAsync(settings, otherSections);
        api.Source = source;
        Assert.Equal(202, (await api.SendBodyAsync("POST", "/reload", "", SecuredApi.PasswordHeader)).Code);
    }

    [Theory]
    [InlineData("http://SOURCE:8008/patroni", null, "", 202)]
    [InlineData("http://198.51.100.7:8008/patroni", "postgres://SOURCE:5432/postgres", "", 202)]
    [InlineData("http://SOURCE:8008/patroni", null, "X-Forwarded-For: 198.51.100.7\r\n", 403)]
    public async Task AdmitsTheHostOfAMember_UnlessItForwards(string apiUrl, string? connUrl, string headers, int code)
    {
        await using var api = await StartAsync();
        var member = new Member
        {
            Name = NodeStatusBuilder.Other,
            ApiUrl = apiUrl.Replace("SOURCE", $"{api.Source}", StringComparison.Ordinal),
            ConnUrl = connUrl?.Replace("SOURCE", $"{api.Source}", StringComparison.Ordinal),
        };
        api.Dcs.Cluster = api.Dcs.Cluster with { Members = [member] };
        Assert.Equal(code, (await api.SendBodyAsync("POST", "/reload", "", headers)).Code);
    }

    [Fact]
    public async Task RefusesChange_WhenAProxyOnThisHostForwardsIt()
    {
        await using var api = await SecuredApi.StartAsync();
        Assert.Equal(403, (await api.SendBodyAsync("POST", "/reload", "", "Forwarded: for=198.51.100.7\r\n")).Code);
    }

    private static async Task<TestApiServer> StartAsync()
    {
        var source = SecuredApi.GetExternalAddress();
        var api = await SecuredApi.StartAsync();
        api.Source = source;
        return api;
    }
}
