using Cronos;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;

namespace HaAgent.Features.Tests.Runbooks.Backup;

[Quick]
public class RestoreTestStatusTests
{
    private static readonly DateTimeOffset Sunday = new(2030, 1, 6, 5, 0, 0, TimeSpan.Zero);
    private static readonly BackupVerdict Intact = new(new("F1", Sunday));

    private static readonly BackupRecord Passed = new(Scheduled: [], VerifiedAt: Sunday)
    {
        Tested = new("F1", Sunday, SystemIdentifier: "7", Generation: 0, Lsn: 1),
    };

    [Fact]
    public void NamesTheDateAndTheBackup() =>
        Assert.Equal(
            "restored on 2030-01-06 05:00 UTC from backup F1; no gap in the archive since",
            Assert.IsType<Observation>(Create(Passed).Read(Intact, TimeSpan.Zero, Sunday)).Seen
        );

    [Theory]
    [InlineData(null, 7.9, true, false)]
    [InlineData(null, 8.1, false, false)]
    [InlineData("0 5 * * SUN", 7.9, true, false)]
    [InlineData("0 5 * * SUN", 8.1, false, true)]
    [InlineData("0 5 * * *", 1.9, true, false)]
    [InlineData("0 5 * * *", 2.1, false, false)]
    [InlineData("0 5 6 * *", 30, true, false)]
    public void TestCounts_UntilADayAfterTheNextIsDue(string? schedule, double days, bool counts, bool isOverdue)
    {
        var status = Create(Passed, schedule);
        var now = Sunday.AddDays(days);

        Assert.Equal(counts, status.Read(Intact, TimeSpan.Zero, now) is Observation { IsCurrent: true });
        Assert.Equal(isOverdue ? "restore_test_failed" : null, status.FindProblem(now)?.Id);
    }

    [Fact]
    public void ObservationEnds_WithItsListing()
    {
        var reading = Create(Passed).Read(Intact, TimeSpan.FromMinutes(10), Sunday.AddDays(1));

        Assert.True(Assert.IsType<Observation>(reading.AgedBy(TimeSpan.FromMinutes(19))).IsCurrent);
        Assert.False(Assert.IsType<Observation>(reading.AgedBy(TimeSpan.FromMinutes(21))).IsCurrent);
    }

    [Fact]
    public void ListingAloneProvesNothing()
    {
        AssertUnknown(new(Scheduled: []), Intact, "no restore test has passed");
        AssertUnknown(Passed with { Tested = Passed.Tested! with { Generation = 1 } }, Intact, "since the data");
        AssertUnknown(Passed with { Tested = Passed.Tested! with { SystemIdentifier = "8" } }, Intact, "since the");
        AssertUnknown(Passed with { VerifyObstacle = "no room" }, Intact, "could not run");
    }

    [Fact]
    public void TestDoesNotCount_IfTheListingDoesNotConfirmItsBackup()
    {
        AssertUnknown(Passed, verdict: null, "no longer in the repository");
        AssertUnknown(Passed, Intact with { Gap = new("00000002.history") }, "has a gap");
        AssertUnknown(Passed, Intact with { IsOutsideHistory = true }, "is unusable");
        AssertUnknown(Passed, Intact with { NotChecked = ["the archive"] }, "has not checked the archive");
    }

    private static void AssertUnknown(BackupRecord record, BackupVerdict? verdict, string reason)
    {
        var reading = Assert.IsType<NotObserved>(Create(record).Read(verdict, TimeSpan.Zero, Sunday));
        Assert.Contains(reason, reading.Reason, StringComparison.Ordinal);
        Assert.False(reading.IsAlarm);
    }

    private static RestoreTestStatus Create(BackupRecord record, string? schedule = null) =>
        new(
            new() { Initialize = "7", Operations = OperationRecords.None with { Backups = record } },
            schedule is null ? null : CronExpression.Parse(schedule),
            TimeSpan.FromDays(8),
            new("demo", new NodeName("a"))
        );
}
