using HaAgent.Core.Server;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests;

public class SourceSurveyTests
{
    [Theory]
    [InlineData("off")]
    [InlineData("on")] // the shutdown checkpoint is then the first record of a segment
    public async Task FindsNoLoss_OnlyAfterCleanShutdown(string archiveMode)
    {
        await using var source = await TestServer.PrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["parameters"]!["archive_mode"] = archiveMode;
            configuration["postgresql"]!["parameters"]!["archive_command"] = "exit 0";
        });
        await using var standby = await source.ReplicaAsync("b");
        await Histories.ShareARowAsync(source, standby);
        Assert.Contains("still accepts writes", await LossAsync(standby, source), StringComparison.Ordinal);

        await source.StopAsync();
        Assert.Null(await LossAsync(standby, source));

        await source.StartAsync(asPrimary: true);
        await standby.StopAsync(); // reconnects without wal_retrieve_retry_interval
        await standby.StartAsync(asPrimary: false, source.Upstream);
        await source.AskAsync("INSERT INTO t VALUES ('later')");
        await Eventually.HoldsAsync(
            "the row arrives",
            TestServer.Soon,
            async () => await standby.AskAsync("SELECT count(*) FROM t") == "2",
            TestServer.Stop
        );
        await source.StopAsync(StopMode.Immediate);
        Assert.Contains("is unreachable", await LossAsync(standby, source), StringComparison.Ordinal);
    }

    [Fact]
    public async Task FindsLoss_WhenSourceIsStandbyOfRunningPrimary()
    {
        await using var primary = await TestServer.PrimaryAsync();
        await using var standby = await primary.ReplicaAsync("b");
        await Histories.ShareARowAsync(primary, standby);

        // Use the standby as its own source, so that the LSNs are equal.
        Assert.Contains("whose primary may have more", await LossAsync(standby, standby), StringComparison.Ordinal);
    }

    private static async Task<string?> LossAsync(TestServer standby, TestServer source) =>
        SourceLoss.Describe(await standby.Server.SurveySourceAsync(source.Upstream, TestServer.Stop));
}
