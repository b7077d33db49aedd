using HaAgent.Bench.Compare;

namespace HaAgent.Architecture.Tests.Compare;

public sealed class CompareReportTests
{
    private static readonly ComparePlan Plan = new(1, PlanMode.Asynchronous, UsesFailsafe: false, []);
    private static readonly PlanMeasurement Fast = new(5, LostRows: 0, SecondsWithTwoWriters: 0);
    private static readonly PlanMeasurement Slow = Fast with { SecondsWithoutWrites = 7.5 };
    private static readonly PlanMeasurement Incomplete = Fast with { UnappliedSteps = new() { [2] = "refused" } };

    private readonly CompareReport _report = new([]);

    [Fact]
    public void WinNeedsMoreThanOneLoopWait()
    {
        Assert.Equal(PlanVerdict.PatroniSooner, Judge(Slow, Fast));
        Assert.Equal(PlanVerdict.HaAgentSooner, Judge(Fast, Slow));
        Assert.Equal(PlanVerdict.Equal, Judge(Slow with { SecondsWithoutWrites = 7 }, Fast));
    }

    [Fact]
    public void LessSafeAgentDoesNotWin()
    {
        Assert.Equal(PlanVerdict.SoonerButLessSafe, Judge(Slow, Fast with { LostRows = 1 }));
        Assert.Equal(PlanVerdict.SoonerButLessSafe, Judge(Slow, Fast with { SecondsWithTwoWriters = 1 }));
        Assert.Equal(PlanVerdict.SoonerButLessSafe, Judge(Fast with { LostRows = 1 }, Slow));
    }

    [Fact]
    public void UnappliedStepIsNoWinAndHidesNoLoss()
    {
        Assert.Equal(PlanVerdict.StepsDiffer, Judge(Incomplete, Slow));
        Assert.Equal(PlanVerdict.PatroniSooner, Judge(Incomplete with { SecondsWithoutWrites = 60 }, Slow));
    }

    [Theory]
    [InlineData(false, 1, 0, true)]
    [InlineData(true, 1, 0, false)]
    [InlineData(false, 0, 0.25, false)]
    public void FailsOnTwoWritersOrALostSynchronousCommit(bool isSynchronous, int lost, double twoWriters, bool passes)
    {
        var plan = isSynchronous ? Plan with { Mode = PlanMode.Synchronous } : Plan;
        _report.Add(new PlanComparison(plan, new PlanMeasurement(0, lost, twoWriters), Slow, 0));

        Assert.Equal(passes, _report.HasPassed);
    }

    [Fact]
    public void TotalsSeparateWhatWasNotMeasured()
    {
        _report.Add(new PlanComparison(Plan, Fast, Slow with { LostRows = 3 }, 0));
        _report.Add(new PlanComparison(Plan with { Seed = 2 }, Incomplete with { LostRows = null }, Slow, 0));
        _report.AddFailure(Plan with { Seed = 3 }, "etcd has exited");

        var totals = _report.ToTable().Rows.TakeLast(2).Select(row => (row[1], row[4]));
        Assert.Equal([("10.0 / 15.0", "0+? / 3"), ("5.0 / 7.5", "0 / 3")], totals);
        Assert.Contains("HaAgent: refused", _report.ToMarkdown(), StringComparison.Ordinal);
        Assert.Contains("etcd has exited", _report.ToMarkdown(), StringComparison.Ordinal);
        Assert.False(_report.HasPassed);
    }

    private static PlanVerdict Judge(PlanMeasurement haAgent, PlanMeasurement patroni) =>
        new PlanComparison(Plan, haAgent, patroni, 0).Verdict;
}
