using HaAgent.Bench.Compare.Plans;

namespace HaAgent.Architecture.Tests.Compare;

public sealed class PlanGeneratorTests
{
    /// <summary>Reports name plans by their seeds, so a change of the generator outdates them.</summary>
    [Fact]
    public void SeedYieldsTheSamePlanInEveryProcess() =>
        Assert.Equal(
            "3 members, Strict, failsafe, one etcd: +0 s DropLargePackets(Primary) for 5 s; meanwhile +3 s LoseHost(SameHost) for 37 s; +0 s ChangeMode(Primary, Synchronous)",
            PlanGenerator.Generate(PlanMix.Ordinary, 3).ToString()
        );

    [Fact]
    public void HardPlansCoverEveryAction()
    {
        var plans = Generate(PlanMix.Hard);
        var actions = plans.SelectMany(plan => plan.Steps).Select(step => step.Action);

        Assert.All(plans, plan => Assert.InRange(plan.Steps.Count, 2, 4));
        Assert.All(plans.SelectMany(plan => plan.Steps.Skip(1)), step => Assert.True(step.Overlaps));
        Assert.Equal(Enum.GetValues<PlanAction>(), actions.Distinct().Order());
    }

    [Fact]
    public void OrdinaryPlansCoverEveryKindOfCluster()
    {
        var clusters = Generate(PlanMix.Ordinary)
            .Select(plan => plan.Settings with { HasDefaultTiming = false, EtcdLeader = null })
            .Distinct();

        // Two sizes, four modes, and three settings that are on or off.
        Assert.Equal(2 * 4 * 8, clusters.Count());
    }

    [Fact]
    public void OrdinaryEventsOverlap_OnlyWhenAHostIsLostAfterItsLinkWasBad()
    {
        var plans = Generate(PlanMix.Ordinary);
        var overlaps = plans.SelectMany(plan => plan.Steps.Zip(plan.Steps.Skip(1))).Where(pair => pair.Second.Overlaps);

        Assert.All(plans, plan => Assert.InRange(plan.Steps.Count, 1, 3));
        Assert.Equal(
            [(ActionArea.Link, PlanAction.LoseHost, PlanTarget.SameHost)],
            overlaps
                .Select(pair => (pair.First.Action.GetTraits().Area, pair.Second.Action, pair.Second.Target))
                .Distinct()
        );
    }

    [Fact]
    public void TakeoverPlansStayInAModeThatAllowsIt() => Assert.All(Generate(PlanMix.Takeover), plan =>
        {
            Assert.Contains(plan.Settings.Mode, new[] { PlanMode.Synchronous, PlanMode.Strict });
            Assert.Equal(PlanTarget.Primary, plan.Steps[0].Target);
            Assert.DoesNotContain(plan.Steps, step => step.Action == PlanAction.ChangeMode);
        });

    [Fact]
    public void DefaultsPlansChangeNoDefault() => Assert.All(Generate(PlanMix.Defaults), plan =>
        {
            Assert.True(plan.Settings is { UsesDefaults: true, HasDefaultTiming: true, UsesFailsafe: false });
            Assert.DoesNotContain(plan.Steps, step => step.Action == PlanAction.ChangeMode);
        });

    private static List<ComparePlan> Generate(PlanMix mix) =>
        [.. Enumerable.Range(1, 2000).Select(seed => PlanGenerator.Generate(mix, seed))];
}
