using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Wal.Diverged;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Wal.Diverged;

/// <summary>
/// Tests which diverged WAL the agent saves before a rewind or a reinitialization, and in which directory. No server is
/// needed.
/// </summary>
public class DivergedWalPlanningTests
{
    [Theory]
    [InlineData(1, "", 2, "1 0/50", "tl1_0-50", "1:0/50")]
    [InlineData(1, "", 3, "1 0/50,2 0/90", "tl1_0-50", "1:0/50")]
    [InlineData(2, "1 0/70", 3, "1 0/50", "tl2_0-50", "1:0/50 2:0/70")] // promoted after the fork point
    [InlineData(2, "1 0/50", 3, "1 0/70", "tl2_0-50", "2:0/50")]
    [InlineData(2, "1 0/70", 2, "1 0/50", "tl2_0-50", "1:0/50 2:0/70")] // The same timeline ID was used twice.
    [InlineData(2, "1 0/50", 2, "1 0/50", "tl2_unknown", "1:0/0 2:0/50")]
    [InlineData(1, "", 0, "", "tl1_unknown", "1:0/0")] // The leader was unreachable.
    public void FindsForkPoint(
        uint local,
        string localHistory,
        uint leader,
        string leaderHistory,
        string key,
        string starts
    )
    {
        var facts = new DivergenceFacts { LeaderTimeline = new(leader), LeaderHistory = ParseHistory(leaderHistory) };

        var branch = DivergedBranch.Find(new(local), ParseHistory(localHistory), facts);

        Assert.Equal(key, branch.Key);
        Assert.Equal(starts, string.Join(' ', branch.Timelines.Select(range => $"{range.Timeline}:{range.Start}")));
    }

    [Theory]
    [InlineData("true", "")]
    [InlineData("""{ "max_size": "1 gigabyte" }""", ".max_size")]
    [InlineData("""{ "max_size": 1024 }""", ".max_size")]
    [InlineData("""{ "max_age": 7 }""", ".max_age")]
    [InlineData("""{ "max_age": "-1d" }""", ".max_age")]
    [InlineData("""{ "dir": "saved" }""", ".dir")]
    [InlineData("""{ "dir": "/data/b/../a/saved" }""", ".dir")]
    [InlineData("""{ "required": "maybe" }""", ".required")]
    [InlineData("""{ "required": true, "max_size": 0 }""", ".required")]
    public void RejectsInvalidSetting(string section, string key)
    {
        var error = Assert.Throws<ConfigurationException>(() => Read(JsonNode.Parse(section)));
        Assert.Equal("haagent.diverged_wal" + key, error.Setting);
    }

    [Fact]
    public void GivesEachMemberItsOwnDirectory()
    {
        var options = Read(JsonNode.Parse("""{ "dir": "/data/a2/", "max_size": "2GB", "max_age": "36h" }"""));

        Assert.Equal(new("/data/a2", 2L << 30, TimeSpan.FromHours(36), null), options.DivergedWal);
        Assert.Equal("/data/a2/demo-a-5432", DivergedWalArchive.Locate(options)?.Root);
    }

    [Fact]
    public void UsesHomeDirectory_WhenParentIsNotWritable()
    {
        using var home = TempDirectory.Create("home");
        var options = Read(null);

        var expected = Path.Combine(home.Path, "haagent-diverged-wal", "demo-a-5432");
        Assert.Equal(expected, DivergedWalArchive.Locate(options, home.Path)?.Root);
        Assert.Null(DivergedWalArchive.Locate(options, home: "/"));
    }

    private static ImmutableArray<HistoryLine> ParseHistory(string lines) =>
        TimelineHistory.Parse(lines.Replace(' ', '\t').Replace(',', '\n'));

    private static PostgresOptions Read(JsonNode? section)
    {
        var configuration = PostgresTestConfig.CreateMinimal();
        configuration["haagent"] = new JsonObject { ["diverged_wal"] = section };
        return PostgresOptions.Read(configuration, "demo", "a");
    }
}
