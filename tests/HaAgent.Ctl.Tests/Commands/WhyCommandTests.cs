using System.Text.Json.Nodes;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

/// <summary>Tests <c>why</c> and <c>--dry-run</c> with members that run Patroni, are starting, or are down.</summary>
public sealed class WhyCommandTests : IAsyncDisposable
{
    private const string PatroniLeader =
        """{"state":"running","role":"primary","timeline":1,"xlog":{"location":67108960}}""";

    private const string StartingAgent =
        """{"state":"running","role":"replica","timeline":1,"replication_state":"streaming","xlog":{"received_location":67108900},"haagent":{"rule":"R40","reason":"following \u001b[2J<b>"}}""";

    private readonly FakeMemberApi _leader = new((200, PatroniLeader));
    private readonly FakeMemberApi _replica = new((200, StartingAgent));
    private readonly FakeClusterDcs _cluster = SampleClusters.ThreeMembers(FakeMemberApi.UnreachableUrl);

    public WhyCommandTests()
    {
        _cluster["members/n0"] = SampleClusters.PrimaryMemberJson("10.0.0.1", _leader.Url);
        _cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", _replica.Url);
    }

    public async ValueTask DisposeAsync()
    {
        await _leader.DisposeAsync();
        await _replica.DisposeAsync();
    }

    [Fact]
    public async Task ShowsWhatItCanAndWhatIsMissing()
    {
        var result = await RunAsync("why");
        Assert.Equal(
            """
            n0 is the leader, with asynchronous replication: a failover can lose acknowledged commits, unless you turn on synchronous_mode.
            WARNING    member_unreachable [n2]: the agent does not listen on its REST port (Connection refused (127.0.0.1:1))
              advice   Start the agent. If it runs, check the firewall and restapi.connect_address.
              run      systemctl start haagent
              see      docs/reference/findings.md#member_unreachable
            If n0 failed now, n1 would be promoted. 60 bytes of WAL would be lost; acknowledged commits can be lost, because they do not wait for this successor. Whether the DCS would keep its quorum is unknown.

            n0: leader
              server   primary, running, timeline 1, LSN 0/4000060
              missing  It runs Patroni, which reports no rule. HaAgent's rules are applied to its status.

            n1: would be promoted
              server   replica, streaming, timeline 1, LSN 0/4000024, lag 60 bytes
              doing    following \u001b[2J<b>
              rule     R40 Follow the leader.
              missing  Its agent is starting, so the checks of its data directory are not shown.

            n2: unknown
              server   replica
              missing  It does not respond: Connection refused (127.0.0.1:1).
              fails    REST API: no response; required: a response [R70]

            Other findings, which haagentctl doctor explains: not_checked

            """,
            result.Out
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        Assert.Equal(["GET /why"], _replica.Requests);
    }

    [Theory]
    [InlineData("n1", "n1")]
    [InlineData("batman n1", "n1")]
    [InlineData("batman", "n0 n1 n2")]
    [InlineData("robin", "n0 n1 n2")]
    public async Task TakesOneNameAsMemberOrCluster(string names, string shown)
    {
        var json = JsonNode.Parse((await RunAsync(["why", .. names.Split(' '), "-f", "json"])).Out)!;
        Assert.Equal(shown, string.Join(' ', json["members"]!.AsArray().Select(member => member!["name"])));
        Assert.Equal(("n1", 60), ((string?)json["successors"]![0], (int?)json["bytes_at_risk"]));
    }

    [Theory]
    [InlineData("n9", "Cluster batman has no member n9.")]
    [InlineData("joker n1", "Cluster batman has no member joker. No such cluster was found either.")]
    public async Task RejectsUnknownName(string names, string message)
    {
        var result = await RunAsync(["why", .. names.Split(' ')]);
        Assert.Equal(1, result.ExitCode);
        Assert.StartsWith($"Error: {message}", result.Error, Ordinal);
    }

    [Theory]
    [InlineData("switchover --dry-run", 0)]
    [InlineData("switchover --dry-run --force --candidate n1 --scheduled 2099-01-01T03:00+01:00", 0)]
    [InlineData("switchover --dry-run --force --candidate n2", 1)]
    [InlineData("failover --dry-run --force --candidate n1", 0)]
    [InlineData("failover --dry-run --force --candidate n2", 1)]
    public async Task DryRunOnlyReads(string commandLine, int exitCode)
    {
        var result = await RunAsync(commandLine.Split(' '));
        Assert.Equal(exitCode, result.ExitCode);
        Assert.Contains("Nothing was changed", result.Out + result.Error, Ordinal);
        Assert.Contains("The leader n0 runs Patroni", result.Out, Ordinal);
        Assert.Equal(["GET /why"], _leader.Requests);
        Assert.All(_replica.Requests, request => Assert.StartsWith("GET ", request, Ordinal));
        Assert.Equal(0, _cluster.Writes);
    }

    [Theory]
    [InlineData("2020-01-01T03:00+01:00", 1, "would fail, because 2020-01-01T03:00:00+01:00 is in the past")]
    [InlineData("2099-01-01T03:00+01:00", 0, "can be scheduled for 2099-01-01T03:00:00+01:00")]
    public async Task DryRunChecksScheduledTime(string time, int exitCode, string expected)
    {
        var result = await RunAsync("switchover", "--dry-run", "--scheduled", time);

        Assert.Equal(exitCode, result.ExitCode);
        Assert.Contains(expected, result.Out + result.Error, Ordinal);
    }

    private Task<CtlRunResult> RunAsync(params string[] arguments) =>
        new InProcessCtl(_cluster) { Configuration = """{"scope":"batman"}""", Clock = new NoTimeoutClock() }
            .WithCluster("robin", _cluster)
            .RunAsync(arguments);
}
