using System.Collections.Immutable;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Features.Tests.Runbooks.Backup;

/// <summary>Timeline 3 has left timeline 1 in segment 4. The text "3:5" is segment 5 of timeline 3.</summary>
[Quick]
public class RepositoryJudgmentTests
{
    private const ulong Size = 16 << 20;
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);
    private static readonly ImmutableArray<HistoryLine> History = TimelineHistory.Parse("1\t0/4000100\tpromoted");
    private static readonly ExpectedWal Primary = new(new(3), History) { Flushed = new((6 * Size) + 100) };

    private static readonly BackupInfo Backup = new("full", Noon, Timeline: 1, Lsn: Size + 100)
    {
        Stored = new(new(null, "backup"), [], 0, false) { FirstSegment = Expand("1:1"), LastSegment = Expand("1:1") },
    };

    [Theory]
    [InlineData("1:1 1:2 1:3 3:4 3:5", null)]
    [InlineData("1:1 1:2 1:3 3:4 3:5 3:8", null)]
    [InlineData("1:1 1:3 3:4 3:5", "1:2")]
    [InlineData("1:1 1:2 1:3 1:4 2:4 3:5", "3:4")]
    [InlineData("1:1 1:2 1:3 3:4", "3:5")]
    public void FollowsTheHistory_UpToThePrimarysPosition(string segments, string? gap) =>
        Assert.Equal(gap is null ? null : Expand(gap), Judge(Primary, segments).Gap?.File);

    [Fact]
    public void QueuedSegmentIsNoGap() =>
        Assert.Equal("complete", Judge(Primary with { Queued = [Expand("3:4")] }, "1:1 1:2 1:3 3:5").Status);

    [Theory]
    [InlineData("1:1 1:2 3:4 3:5", -1, false)]
    [InlineData("1:1 1:2 3:4 3:5", 1, true)]
    [InlineData("1:1 1:3 3:4 3:5", -1, true)]
    public void FormerPrimaryGetsTime_ForItsLastSegments(string segments, int minutes, bool isGap)
    {
        var verdict = Judge(Primary with { PromotedAt = Noon, RecentSince = Noon.AddMinutes(minutes) }, segments);

        Assert.Equal((isGap, !isGap), (verdict.Gap is not null, verdict.NotChecked.Length > 0));
    }

    [Theory]
    [InlineData(-1, false)]
    [InlineData(1, true)]
    public void StandbyDoesNotJudgeRecentSegments(int minutes, bool isGap)
    {
        var verdict = Judge(new(new(3), History) { RecentSince = Noon.AddMinutes(minutes) }, "1:1 1:2 1:3 3:5");

        Assert.Equal((isGap, !isGap), (verdict.Gap is not null, verdict.NotChecked.Length > 0));
    }

    [Theory]
    [InlineData("1\t0/200", 3u, 0x900ul, false)]
    [InlineData("1\t0/200", 1u, 0x200ul, false)]
    [InlineData("1\t0/200", 1u, 0x201ul, true)]
    [InlineData("1\t0/200", 2u, 0x100ul, true)]
    [InlineData("1\t0/200", 4u, 0x900ul, true)]
    [InlineData("2\t0/200", 1u, 0x100ul, false)]
    [InlineData("1\t0/200\n2\t0/100", 1u, 0x150ul, true)]
    [InlineData("1\t0/200", 0u, 0ul, false)]
    public void BackupIsInTheHistory_OnlyUpToTheSwitchPoint(string history, uint timeline, ulong lsn, bool isOutside)
    {
        var judgment = new RepositoryJudgment(new(new(3), TimelineHistory.Parse(history)), archive: null);

        Assert.Equal(isOutside, judgment.Judge(Backup with { Timeline = timeline, Lsn = lsn }, []).IsOutsideHistory);
    }

    [Fact]
    public void NamesTheChecksThatCouldNotRun() =>
        Assert.Equal(
            "not checked: the completeness of the backup; the continuity of the WAL archive",
            new RepositoryJudgment(Primary, archive: null).Judge(new("other tool", Noon), chain: null).Status
        );

    private static string Expand(string segment) => $"0000000{segment[0]}000000000000000{segment[2]}";

    private static BackupVerdict Judge(ExpectedWal expected, string segments) =>
        new RepositoryJudgment(
            expected,
            new(
                segments.Split(' ').Select(Expand).Append("00000002.history").ToDictionary(name => name, _ => Noon),
                Size,
                History
            )
        ).Judge(Backup, []);
}
