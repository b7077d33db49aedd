using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using static HaAgent.Core.Tests.Decisions.Examples.LogicalSlotExamples;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>Tests how copies of permanent logical slots affect switchovers and elections.</summary>
public class LogicalSlotRuleTests
{
    private static readonly ulong Here = Given.Here.Value;

    [Theory]
    [InlineData("b", true)]
    [InlineData("", false)]
    public void RefusesSwitchover_WhenNoCandidateHasTheCopy(string candidate, bool otherHasCopy)
    {
        var refusal = Primary(b: false, c: otherHasCopy)
            .Asked(new OperatorRequest.Switchover(new("a"), new(candidate)))
            .MustDecide<Decision.Refuse>(ReasonId.RequestRefused);
        Assert.Equal(412, refusal.Code);
        Assert.Contains("b has no usable copy of the logical slot cdc", refusal.Text, StringComparison.Ordinal);
        Primary(b: false, c: otherHasCopy)
            .Requested("a", candidate)
            .MustDecide<Decision.ClearFailover>(ReasonId.RequestLosesSlots);
    }

    [Fact]
    public void RefusesSwitchover_WhenOnlyAnUnreachableMemberHasTheCopy() =>
        Primary(b: false, c: true)
            .SaysNothing("c")
            .Requested("a", "")
            .MustDecide<Decision.ClearFailover>(ReasonId.RequestLosesSlots);

    [Fact]
    public void RefusesSwitchover_WhenOnlyAnAsynchronousStandbyHasTheCopy() =>
        Primary(b: false, c: true)
            .Synchronous(quorum: 0, "b")
            .Asked(new OperatorRequest.Switchover(new("a"), new("")))
            .MustDecide<Decision.Refuse>(ReasonId.RequestRefused);

    [Fact]
    public void SwitchesOver_WhenTheOperatorAllowsTheLoss()
    {
        Primary(b: false, c: false)
            .Asked(new OperatorRequest.Switchover(new("a"), new("b"), AllowSlotLoss: true))
            .MustDecide<Decision.Admit>(ReasonId.RequestAdmitted);
        AssertHandsOver(
            Primary(b: false, c: false)
                .Requested("a", "b")
                .Store(cluster => cluster with { Failover = cluster.Failover with { AllowSlotLoss = true } })
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(null)]
    public void SwitchesOver_WhenTheCandidateHasTheCopyOrIsPatroni(bool? hasCopy) =>
        AssertHandsOver(Primary(b: hasCopy, c: false).Requested("a", "b"));

    [Fact]
    public void SwitchesOver_WhenThePrimaryLacksTheSlotItself() =>
        AssertHandsOver(Primary(b: false, c: false).Slots().Requested("a", "b"));

    [Fact]
    public void FailsOverManually_WhenTheCandidateLacksTheCopy() =>
        AssertHandsOver(Primary(b: false, c: true).Requested("", "b"));

    [Theory]
    [InlineData(false, true)]
    [InlineData(null, true)]
    [InlineData(false, null)]
    public void NamesTheCandidateWithTheCopy_WhenAnotherHasAHigherPriority(bool? b, bool? c)
    {
        var named = Primary(b, c)
            .Says("b", Here, tags: tags => tags with { FailoverPriority = 9 })
            .Requested("a", "")
            .MustDecide<Decision.NameCandidate>(ReasonId.RequestCandidateChosen);
        Assert.Equal("c", named.Candidate.Value);
    }

    [Theory]
    [InlineData(false, true, 0, 1, "c")]
    [InlineData(false, null, 0, 1, "c")]
    [InlineData(null, true, 0, 1, "c")]
    [InlineData(true, true, 0, 1, "bc")]
    [InlineData(false, false, 0, 1, "bc")]
    [InlineData(false, true, 1, 1, "b")]
    [InlineData(false, true, 0, 2, "b")]
    public void ElectsByWalThenPriorityThenCopies(bool? b, bool? c, ulong leadOfB, int priorityOfB, string racing)
    {
        NodeView viewOfB = WithCopies(Given.Replica("b"), b, c)
            .Running(inRecovery: true, Here + leadOfB)
            .Tags(tags => tags with { FailoverPriority = priorityOfB })
            .Loss()
            .SaysNothing("a")
            .Says("c", Here);
        NodeView viewOfC = WithCopies(Given.Replica("c"), b, c)
            .Loss()
            .SaysNothing("a")
            .Says("b", Here + leadOfB, tags: tags => tags with { FailoverPriority = priorityOfB });
        var racers = new[] { viewOfB, viewOfC }.Where(view => Decider.Decide(view).Decision is Decision.RaceForLease);
        Assert.Equal(racing, string.Concat(racers.Select(view => view.Self.Value)));
    }

    [Fact]
    public void AcquiresTheLock_WhenTheMemberWithTheCopyIsUnreachable() =>
        WithCopies(Given.Replica(), b: false, c: true)
            .Loss()
            .SaysNothing("a")
            .SaysNothing("c")
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);

    [Fact]
    public void AcquiresTheLock_WhenTheMemberWithTheCopyHasNotTakenItInTime() =>
        WithCopies(Given.Replica(), b: false, c: true)
            .NobodyLeads()
            .SaysNothing("a")
            .Says("c", Here)
            .State(s => s.With(new() { Loss = new(Given.Now - TimeSpan.FromSeconds(5), new("a"), true, false) }))
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);

    private static void AssertHandsOver(NodeView view) =>
        Assert.IsType<JobSpec.StopForHandOver>(Assert.IsType<Decision.StartJob>(Decider.Decide(view).Decision).Job);
}
