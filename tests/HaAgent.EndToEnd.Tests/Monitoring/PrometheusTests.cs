using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Monitoring;

/// <summary>Tests the packaged alert rules and dashboard with Prometheus.</summary>
public partial class PrometheusTests : ClusterTestBase
{
    [Fact]
    public async Task EveryAlertPassesItsRuleTests()
    {
        var tests = await File.ReadAllTextAsync(MonitoringFiles.RuleTests);
        var alerts = AlertName().Matches(await File.ReadAllTextAsync(MonitoringFiles.Rules));

        var result = await CommandRunner.RunAsync(
            InstalledPrograms.Promtool,
            ["test", "rules", MonitoringFiles.RuleTests],
            LongTimeout
        );

        result.EnsureSuccess();
        Assert.NotEmpty(alerts);
        Assert.All(alerts, alert => Assert.Contains($"name: {alert.Value} fires", tests, StringComparison.Ordinal));
    }

    [Fact]
    public async Task DashboardAndAlertsFollowRealCluster()
    {
        var leader = await StartAsync(new ClusterOptions { Nodes = 2, LoopWaitSeconds = 1 });
        await using var prometheus = new PrometheusProcess(Cluster.Nodes);
        await using var writer = Cluster.StartWriter(TimeSpan.FromMilliseconds(50));
        var successor = Cluster.Nodes.First(node => node != leader);
        (await Cluster.Ctl.RunAsync(["switchover", "--candidate", successor.Name, "--force"])).EnsureSuccess();
        await Cluster.WaitForLeaderAsync(successor, LongTimeout);
        await Cluster.WaitForReplicasAsync(1, LongTimeout);

        var rules = await File.ReadAllTextAsync(MonitoringFiles.Rules);
        var metrics = MetricName().Matches(rules).Select(match => match.Value);
        foreach (var query in ReadDashboardQueries().Concat(metrics))
        {
            await WaitForResultAsync(prometheus, query);
        }

        await WaitForResultAsync(prometheus, "absent(ALERTS{severity!='info'})");
        await AssertLagFollowsReplayAsync(prometheus, leader, writer);

        await leader.KillHostAsync();
        await WaitForResultAsync(prometheus, "ALERTS{alertname='HaAgentDown'}");
    }

    private static async Task AssertLagFollowsReplayAsync(
        PrometheusProcess prometheus,
        TestNode replica,
        WriterClient writer
    )
    {
        var lag = $"haagent_replication_lag_seconds{{name='{replica.Name}'}}";
        await replica.QueryAsync("SELECT pg_wal_replay_pause()::text");
        await WaitForResultAsync(prometheus, $"{lag} > 2");
        await WaitForResultAsync(prometheus, $"ALERTS{{id='replay_paused',member='{replica.Name}'}}");

        await writer.StopAsync();
        await replica.QueryAsync("SELECT pg_wal_replay_resume()::text");
        await WaitForResultAsync(prometheus, $"max_over_time({lag}[3s]) == 0");
    }

    private static async Task WaitForResultAsync(PrometheusProcess prometheus, string query) =>
        await Eventually.HoldsAsync($"this query returns a number: {query}", LongTimeout, async () =>
            (await prometheus.QueryAsync(query)).Any(series => double.IsFinite(series.Value))
        );

    /// <summary>Returns the query of each panel, with Grafana's variables replaced.</summary>
    private IEnumerable<string> ReadDashboardQueries() =>
        from panel in JsonNode.Parse(File.ReadAllText(MonitoringFiles.Dashboard))!["panels"]!.AsArray()
        from target in panel["targets"]?.AsArray() ?? []
        select ((string)target["expr"]!)
            .Replace("$scope", Cluster.Scope, StringComparison.Ordinal)
            .Replace("$__rate_interval", "3s", StringComparison.Ordinal);

    [GeneratedRegex(@"(?<=- alert: )\w+")]
    private static partial Regex AlertName();

    [GeneratedRegex(@"\b(haagent|patroni)_\w+")]
    private static partial Regex MetricName();
}
