using HaAgent.Bench.Compare;

namespace HaAgent.Architecture.Tests.Compare;

public sealed class ComparePlanTests
{
    [Fact]
    public void SeedYieldsTheSamePlanInEveryProcess() =>
        Assert.Equal(
            "Synchronous, failsafe: +0 s CrashAndPreventStart(Primary) for 21 s, +2 s WipeDcs(Cluster), +5 s CrashAndPreventStart(Standby)",
            ComparePlan.Generate(1).ToString()
        );

    [Theory]
    [InlineData(1)]
    [InlineData(1000)]
    public void ThirtyPlansCoverEveryActionAndMode(int firstSeed)
    {
        var plans = Enumerable.Range(firstSeed, 30).Select(ComparePlan.Generate).ToList();
        var steps = plans.SelectMany(plan => plan.Steps).ToList();

        Assert.All(plans, plan => Assert.InRange(plan.Steps.Count, 2, 4));
        Assert.Equal(Enum.GetValues<PlanMode>(), plans.Select(plan => plan.Mode).Distinct().Order());
        Assert.Equal(Enum.GetValues<PlanAction>(), steps.Select(step => step.Action).Distinct().Order());
        Assert.Contains(steps, step => step is { Action: PlanAction.LoseHost, DurationSeconds: null });
        Assert.DoesNotContain(steps, step => step is { Action: PlanAction.StopDcs, DurationSeconds: null });
    }
}
