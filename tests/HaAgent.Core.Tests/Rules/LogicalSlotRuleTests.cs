using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Shared.Nodes;
using static HaAgent.Core.Tests.Rules.Examples.LogicalSlotExamples;

namespace HaAgent.Core.Tests.Rules;

/// <summary>Tests how copies of permanent logical slots affect switchovers and elections.</summary>
public class LogicalSlotRuleTests
{
    private static readonly ulong DefaultLsn = Given.DefaultLsn.Value;

    [Theory]
    [InlineData("b", true)]
    [InlineData("", false)]
    public void RefusesSwitchover_WhenNoCandidateHasTheCopy(string candidate, bool otherHasCopy)
    {
        var refusal = Primary(b: false, c: otherHasCopy)
            .WithRestRequest(new OperatorRequest.Switchover(new("a"), new(candidate)))
            .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);
        Assert.Equal(RequestOutcome.PreconditionFailed, refusal.Outcome);
        Assert.Contains("b has no usable copy of the logical slot cdc", refusal.Text, StringComparison.Ordinal);
        Primary(b: false, c: otherHasCopy)
            .WithFailoverRequest("a", candidate)
            .AssertDecision<Decision.ClearFailoverRequest>(ReasonId.RequestWouldLoseSlots);
    }

    [Fact]
    public void RefusesSwitchover_WhenOnlyAnUnreachableMemberHasTheCopy() =>
        Primary(b: false, c: true)
            .WithUnreachablePeer("c")
            .WithFailoverRequest("a", "")
            .AssertDecision<Decision.ClearFailoverRequest>(ReasonId.RequestWouldLoseSlots);

    [Fact]
    public void RefusesSwitchover_WhenOnlyAnAsynchronousStandbyHasTheCopy() =>
        Primary(b: false, c: true)
            .WithSyncStandbys(quorum: 0, "b")
            .WithRestRequest(new OperatorRequest.Switchover(new("a"), new("")))
            .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);

    [Fact]
    public void SwitchesOver_WhenTheOperatorAllowsTheLoss()
    {
        Primary(b: false, c: false)
            .WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b"), AllowSlotLoss: true))
            .AssertDecision<Decision.AdmitRequest>(ReasonId.RequestAdmitted);
        AssertHandsOver(
            Primary(b: false, c: false)
                .WithFailoverRequest("a", "b")
                .WithCluster(cluster => cluster with { Failover = cluster.Failover with { AllowSlotLoss = true } })
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(null)]
    public void SwitchesOver_WhenTheCandidateHasTheCopyOrIsPatroni(bool? hasCopy) =>
        AssertHandsOver(Primary(b: hasCopy, c: false).WithFailoverRequest("a", "b"));

    [Fact]
    public void SwitchesOver_WhenThePrimaryAlsoLacksTheSlot() =>
        AssertHandsOver(Primary(b: false, c: false).WithSlots().WithFailoverRequest("a", "b"));

    [Fact]
    public void FailsOverManually_WhenTheCandidateLacksTheCopy() =>
        AssertHandsOver(Primary(b: false, c: true).WithFailoverRequest("", "b"));

    [Theory]
    [InlineData(false, true)]
    [InlineData(null, true)]
    [InlineData(false, null)]
    public void ChoosesTheCandidateWithTheCopy_WhenAnotherHasAHigherPriority(bool? b, bool? c)
    {
        var named = Primary(b, c)
            .WithPeer("b", DefaultLsn, tags: tags => tags with { FailoverPriority = 9 })
            .WithFailoverRequest("a", "")
            .AssertDecision<Decision.SetSwitchoverCandidate>(ReasonId.RequestCandidateChosen);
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
    public void ElectsByWalThenPriorityThenCopies(
        bool? b,
        bool? c,
        ulong leadOfB,
        int priorityOfB,
        string expectedWinners
    )
    {
        NodeView viewOfB = WithSlotCopies(Given.Replica("b"), b, c)
            .Running(inRecovery: true, DefaultLsn + leadOfB)
            .WithTags(tags => tags with { FailoverPriority = priorityOfB })
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("c", DefaultLsn);
        NodeView viewOfC = WithSlotCopies(Given.Replica("c"), b, c)
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("b", DefaultLsn + leadOfB, tags: tags => tags with { FailoverPriority = priorityOfB });
        var winners = new[] { viewOfB, viewOfC }.Where(view => Decider.Decide(view).Decision is Decision.AcquireLock);
        Assert.Equal(expectedWinners, string.Concat(winners.Select(view => view.Self.Value)));
    }

    [Fact]
    public void AcquiresTheLock_WhenTheMemberWithTheCopyIsUnreachable() =>
        WithSlotCopies(Given.Replica(), b: false, c: true)
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithUnreachablePeer("c")
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    [Fact]
    public void AcquiresTheLock_WhenTheMemberWithTheCopyHasNotAcquiredTheLockInTime() =>
        WithSlotCopies(Given.Replica(), b: false, c: true)
            .WithoutLeader()
            .WithState(s => s with { Dcs = s.Dcs.WithYield(Given.Now - TimeSpan.FromSeconds(30)) })
            .WithUnreachablePeer("a")
            .WithPeer("c", DefaultLsn)
            .WithState(s =>
                s.With(new() { Loss = new(Given.Now - TimeSpan.FromSeconds(30), new("a"), LockEndCause.Expired, null) })
            )
            .AssertDecision<Decision.AcquireLock>(ReasonId.AcquiringAsBestCandidate);

    private static void AssertHandsOver(NodeView view) =>
        Assert.IsType<JobSpec.StopForHandover>(Assert.IsType<Decision.StartJob>(Decider.Decide(view).Decision).Job);
}
