using HaAgent.Model.Server;
using HaAgent.Runtime.Effects;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Replication.StandbyClusters;

/// <summary>Tests whether promoting a standby cluster would lose WAL that its source has.</summary>
public class SourceSurveyTests
{
    [Theory]
    [InlineData("off")]
    [InlineData("on")] // The shutdown checkpoint is then the first record of a segment.
    [Slow]
    public async Task RulesOutLoss_OnlyAfterCleanShutdownOfSource(string archiveMode)
    {
        await using var source = await TestServer.StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["parameters"]!["archive_mode"] = archiveMode;
            configuration["postgresql"]!["parameters"]!["archive_command"] = "exit 0";
        });
        await using var standby = await source.StartReplicaAsync("b");
        await DivergenceSetup.ReplicateRowAsync(source, standby);
        Assert.Contains("still accepts writes", await DescribeLossAsync(standby, source), StringComparison.Ordinal);

        await source.StopAsync();
        Assert.Null(await DescribeLossAsync(standby, source));

        await source.StartAsync(asPrimary: true);
        await standby.StopAsync(); // A restart skips wal_retrieve_retry_interval.
        await standby.StartAsync(asPrimary: false, source.Upstream);
        await source.QueryAsync("INSERT INTO t VALUES ('later')");
        await Eventually.HoldsAsync(
            "the row arrives",
            TestServer.WaitTimeout,
            async () => await standby.QueryAsync("SELECT count(*) FROM t") == "2",
            TestServer.Cancellation
        );
        await source.StopAsync(StopMode.Immediate);
        Assert.Contains("is unreachable", await DescribeLossAsync(standby, source), StringComparison.Ordinal);
    }

    [Fact]
    public async Task FindsLoss_WhenSourceIsStandbyOfRunningPrimary()
    {
        await using var primary = await TestServer.StartPrimaryAsync();
        await using var standby = await primary.StartReplicaAsync("b");
        await DivergenceSetup.ReplicateRowAsync(primary, standby);

        // Use the standby as its own source, so that the LSNs are equal.
        Assert.Contains(
            "whose primary may have more",
            await DescribeLossAsync(standby, standby),
            StringComparison.Ordinal
        );
    }

    private static async Task<string?> DescribeLossAsync(TestServer standby, TestServer source) =>
        SourceLossCheck.DescribePossibleLoss(
            await standby.Server.SurveySourceAsync(source.Upstream, TestServer.Cancellation),
            ignoresUnreachableHosts: false
        );
}
