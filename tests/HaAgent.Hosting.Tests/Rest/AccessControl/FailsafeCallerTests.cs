using System.Collections.Immutable;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Runtime.Status;
using HaAgent.Shared.Agents;

namespace HaAgent.Hosting.Tests.Rest.AccessControl;

/// <summary>
/// Checks which callers may send <c>POST /failsafe</c>. A request that reaches the HA loop keeps this node out of
/// elections for one <c>ttl</c>.
/// </summary>
public class FailsafeCallerTests
{
    private const string RemoteHost = "198.51.100.7";

    private int _promises;

    [Theory]
    [InlineData("allowlist_include_members: true")]
    [InlineData("")]
    [InlineData(SecuredApi.Password)]
    public async Task Refuses_WhenCallerNameIsNotAMember(string restapi)
    {
        await using var api = await StartAsync(restapi, CreateReplicaStatus(leaderHost: RemoteHost));
        Assert.Equal(403, (await PostFailsafeAsync(api, "stranger", SecuredApi.PasswordHeader)).Code);
        Assert.Equal(0, _promises);
    }

    [Fact]
    public async Task Refuses_WhenCallerUsesMemberNameFromAnotherAddress()
    {
        await using var api = await StartAsync(
            "allowlist_include_members: true",
            CreateReplicaStatus(leaderHost: RemoteHost)
        );
        Assert.Equal(403, (await PostFailsafeAsync(api, "n2")).Code);
        Assert.Equal(0, _promises);
    }

    [Fact]
    public async Task DoesNotAddTheCallerToTheAllowlist()
    {
        await using var api = await StartAsync(
            "allowlist_include_members: true",
            CreateReplicaStatus(leaderHost: RemoteHost)
        );
        await PostFailsafeAsync(api, "n2");
        Assert.Equal(403, (await api.SendAsync("POST", "/reload")).Code);
    }

    [Theory]
    [InlineData("true", 200), InlineData("false", 403)]
    public async Task AddsTheMembersToAnAllowlist(string includesMembers, int code)
    {
        var status = CreateReplicaStatus(leaderHost: SecuredApi.GetExternalAddress().ToString());
        await using var api = await StartAsync(
            $"allowlist: [{RemoteHost}], allowlist_include_members: {includesMembers}",
            status
        );
        Assert.Equal(code, (await PostFailsafeAsync(api, "n2")).Code);
    }

    [Fact]
    public async Task Accepts_WhenTheLeadersMemberKeyHasExpired()
    {
        var status = CreateReplicaStatus(leaderHost: SecuredApi.GetExternalAddress().ToString());
        await using var api = await StartAsync("allowlist_include_members: true", status);
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2")).Body);
    }

    [Fact]
    public async Task UsesLastClusterState_WhenDcsIsDownLongerThanTtl()
    {
        var status = CreateReplicaStatus(leaderHost: SecuredApi.GetExternalAddress().ToString());
        await using var api = await StartAsync(
            "allowlist_include_members: true",
            status with
            {
                Cluster = null,
                LastCluster = status.Cluster,
            }
        );
        api.Dcs.IsUnreachable = true;
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2")).Body);
        Assert.Equal(403, (await PostFailsafeAsync(api, "stranger")).Code);
    }

    [Fact]
    public async Task Accepts_WhenAgentWasRestartedDuringDcsOutage()
    {
        await using var api = await StartAsync("", CreateReplicaStatus(leaderHost: RemoteHost) with { Cluster = null });
        api.Dcs.IsUnreachable = true;
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2")).Body);
    }

    [Fact]
    public async Task Accepts_WhenTheCallerHasTheMembersPostgresAddress()
    {
        var member = new Member
        {
            Name = NodeStatusBuilder.Other,
            ConnUrl = $"postgres://{SecuredApi.GetExternalAddress()}:5432/d",
        };
        var status = CreateReplicaStatus(leaderHost: RemoteHost)
            .WithCluster(cluster => cluster with { Members = [member] });
        await using var api = await StartAsync("allowlist_include_members: true", status);
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2")).Body);
    }

    [Fact]
    public async Task Accepts_WhenAMemberOnThisHostPublishesAnotherLoopbackAddress()
    {
        await using var api = await StartAsync(
            "allowlist_include_members: true",
            CreateReplicaStatus(leaderHost: "127.0.1.1")
        );
        api.Source = null;
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2")).Body);
    }

    [Theory]
    [InlineData(SecuredApi.Password)]
    [InlineData("allowlist: [SOURCE]")]
    [InlineData("allowlist: [0.0.0.0/0]")]
    [InlineData("")]
    public async Task AcceptsALeaderBehindNat_UnlessOnlyMemberAddressesProtectTheApi(string restapi)
    {
        restapi = restapi.Replace("SOURCE", SecuredApi.GetExternalAddress().ToString(), StringComparison.Ordinal);
        await using var api = await StartAsync(restapi, CreateReplicaStatus(leaderHost: RemoteHost));
        Assert.Equal("Accepted", (await PostFailsafeAsync(api, "n2", SecuredApi.PasswordHeader)).Body);
    }

    /// <summary>
    /// Builds the status of a replica whose leader is n2. The leader key and the member key of n2 have expired, so only
    /// the failsafe key lists n2.
    /// </summary>
    private static NodeStatus CreateReplicaStatus(string leaderHost) =>
        NodeStatusBuilder
            .Replica(TestApiServer.Clock)
            .WithSettings(settings => settings with { Failsafe = true })
            .WithCluster(cluster =>
                cluster with
                {
                    Leader = null,
                    Failsafe = ImmutableSortedDictionary<string, string>.Empty.Add(
                        "n2",
                        $"http://{leaderHost}:8008/patroni"
                    ),
                }
            );

    private static Task<RawResponse> PostFailsafeAsync(TestApiServer api, string name, string headers = "") =>
        api.SendBodyAsync(
            "POST",
            "/failsafe",
            $$"""{"name":"{{name}}","conn_url":"postgres://{{api.Source}}/d","api_url":"http://{{api.Source}}/patroni"}""",
            headers
        );

    private async Task<TestApiServer> StartAsync(string restapi, NodeStatus status)
    {
        var source = SecuredApi.GetExternalAddress();
        var api = await SecuredApi.StartAsync(restapi, status: status);
        api.Source = source;
        api.RequestQueue.Enqueued += () =>
        {
            _promises++;
            api.RequestQueue.GetPending()[^1].Finish(RequestOutcome.Done, "Accepted");
        };
        return api;
    }
}
