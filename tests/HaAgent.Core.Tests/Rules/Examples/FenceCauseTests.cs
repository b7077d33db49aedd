using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Checks, for every rule that fences, whether the node may use its lease again.</summary>
public class FenceCauseTests
{
    private static readonly Dictionary<ReasonId, FenceCause> CausesThatKeepTheLease = new()
    {
        [ReasonId.LeaseAboutToExpire] = FenceCause.LeaseExpiring,
        [ReasonId.StartTimedOut] = FenceCause.StartTimedOut,
        [ReasonId.StartStoppedForFailover] = FenceCause.FailoverDuringStart,
        [ReasonId.WriteFaultTimedOut] = FenceCause.StepDown,
        [ReasonId.RestartingHungServer] = FenceCause.Hang,
        [ReasonId.PromotionStalled] = FenceCause.PromotionStalled,
    };

    [Fact]
    public void KeepsTheLease_OnlyWhenTheNodeMayStillLead()
    {
        var views = RuleTests.Examples.Select(example => example.View).Concat(RandomViews.All);
        var fences = views.Select(view => Decider.Decide(view).Decision).OfType<Decision.Fence>().ToList();

        Assert.Equal(Enum.GetValues<FenceCause>(), fences.Select(fence => fence.Cause).Distinct().Order());
        Assert.All(fences, fence =>
            Assert.Equal(
                CausesThatKeepTheLease.TryGetValue(fence.Reason.Id, out var cause)
                    ? (cause, true)
                    : (FenceCause.MustNotLead, false),
                (fence.Cause, fence.MayKeepLease)
            )
        );
    }
}
