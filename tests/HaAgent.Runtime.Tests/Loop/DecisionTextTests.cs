using HaAgent.Core;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Jobs;
using HaAgent.Core.State.Failsafe;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class DecisionTextTests
{
    [Theory]
    [InlineData(ReasonId.LeaseAboutToExpire, 12.3, "and expires in 12.3 s")]
    [InlineData(ReasonId.WriteAuthorityExpired, -2, "the lease expired 2.0 s ago")]
    [InlineData(ReasonId.FailsafePromiseActive, 5, "for another 5.0 s")]
    [InlineData(ReasonId.PeerTlsFailed, 5, "waiting up to 5.0 s")]
    [InlineData(ReasonId.BehindReleasedLeader, 5, "waiting up to 5.0 s")]
    public void ShowsDeadlineRelativeToNow(ReasonId id, double seconds, string expected)
    {
        var reason = new Reason(id, new Facts { Deadline = Given.Now + TimeSpan.FromSeconds(seconds) });
        Assert.Contains(
            expected,
            ReasonText.Render(new("a"), reason, Given.Now, isPaused: false),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void DoesNotClaimThatAllMembersAreAccessible_WhenLastFailsafeRequestFailed()
    {
        var view = Given
            .Primary()
            .WithFailsafeMode("a", "b")
            .WithFailsafeAuthority(TimeSpan.Zero)
            .WithDcsUnavailable()
            .Build();
        Assert.EndsWith("all members are accessible", Describe(view), StringComparison.Ordinal);

        var refused = view
            .State.Apply(new FailsafeRequestSent(Given.Now))
            .Apply(new FailsafeResponsesReceived(Given.Now, null, Given.Now));
        Assert.StartsWith(
            "not all members acknowledged",
            Describe(view with { State = refused }),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void MentionsFailureInStartLabel_OnlyAfterCrash()
    {
        var crashed = Given.Stopped().Build();
        var stopped = crashed with { State = crashed.State.Apply(new ServerAdopted(crashed, null)) };
        Assert.Equal("restarting after failure", JobDecisions.GetStandbyStartLabel(crashed));
        Assert.Equal("starting PostgreSQL as a standby", JobDecisions.GetStandbyStartLabel(stopped));
    }

    private static string Describe(NodeView view) =>
        ReasonText.Render(view.Self, Decider.Decide(view).Decision.Reason, view.At, isPaused: false);
}
