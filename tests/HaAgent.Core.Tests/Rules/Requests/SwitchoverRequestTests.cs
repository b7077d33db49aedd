using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;
using HaAgent.Runtime.Effects;
using HaAgent.Runtime.Requests;
using HaAgent.Runtime.Threading;
using HaAgent.Shared.Nodes;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Rules.Requests;

public class SwitchoverRequestTests
{
    private static Given RequestSwitchover(string leader, string candidate) =>
        Given.Primary().WithRestRequest(new OperatorRequest.Switchover(new(leader), new(candidate)));

    [Fact]
    public void PollsCandidatesBeforeAdmission() =>
        RequestSwitchover("a", "b").AssertDecision<Decision.PollPeers>(ReasonId.RequestPollingCandidates);

    [Fact]
    public void IsAdmitted_WhenCandidateResponds() =>
        RequestSwitchover("a", "b").WithPeer("b", 1).AssertDecision<Decision.AdmitRequest>(ReasonId.RequestAdmitted);

    [Fact]
    public void IsAdmitted_WhenNoCandidateIsNamedAndOneResponds() =>
        RequestSwitchover("a", "")
            .WithUnreachablePeer("b")
            .WithPeer("c", 1)
            .AssertDecision<Decision.AdmitRequest>(ReasonId.RequestAdmitted);

    [Theory]
    [InlineData("c", "b", RequestOutcome.PreconditionFailed, "leader name does not match")]
    [InlineData("a", "z", RequestOutcome.PreconditionFailed, "candidate does not exists")]
    public void IsRejectedWithPatroniMessages(string leader, string candidate, RequestOutcome expected, string text)
    {
        var rejection = RequestSwitchover(leader, candidate)
            .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);
        Assert.Equal((expected, text), (rejection.Outcome, rejection.Text));
    }

    [Theory]
    [InlineData("b", "candidate name does not match with sync_standby", "c")]
    [InlineData("z", "candidate name does not match with sync_standby", "c")]
    [InlineData("", "switchover is not possible: can not find sync_standby")]
    public void IsRejected_WhenCandidateIsNotSynchronous(string candidate, string text, params string[] standbys)
    {
        var rejection = Given
            .Primary()
            .WithSyncStandbys(quorum: 0, standbys)
            .WithRestRequest(new OperatorRequest.Switchover(new("a"), new(candidate)))
            .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);
        Assert.Equal((RequestOutcome.PreconditionFailed, text), (rejection.Outcome, rejection.Text));
    }

    /// <summary>The pause may have begun after the REST handler checked for it.</summary>
    [Theory]
    [InlineData(true, "b", "Can't schedule switchover in the paused state")]
    [InlineData(false, "", "Switchover is possible only to a specific candidate in a paused state")]
    public void IsRejected_WhenPauseHasJustBegun(bool isScheduled, string candidate, string text)
    {
        var request = new OperatorRequest.Switchover(
            new("a"),
            new(candidate),
            isScheduled ? Given.Today.AddHours(1) : null
        );
        var rejection = Given
            .Primary()
            .Paused()
            .WithRestRequest(request)
            .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);
        Assert.Equal((RequestOutcome.Invalid, text), (rejection.Outcome, rejection.Text));
    }

    [Fact]
    public void IsRejected_WhenNoCandidateResponds() =>
        Assert.Equal(
            "switchover is not possible: no good candidates have been found",
            RequestSwitchover("a", "b")
                .WithUnreachablePeer("b")
                .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected)
                .Text
        );

    [Theory]
    [InlineData(9, false)]
    [InlineData(10, true)]
    public void WaitsForSyncKey_OnlyShortlyAfterLeaderChange(int seconds, bool isRejected)
    {
        var node = new ObservedNode(Given.Replica().WithLeader("c"))
            .Observe(given => given.WithLeader("a").WithSyncStandbys(quorum: 0))
            .Observe(given => given.WithRestRequest(new OperatorRequest.Switchover(new("a"), new("c"))), seconds);
        Assert.Equal(isRejected, node.Decision is Decision.RejectRequest);
    }

    [Fact]
    public void IsDropped_OnlyAfterCandidateWasPolledAgain()
    {
        var node = new ObservedNode(Given.Primary()).Observe(given =>
            given.WithFailoverRequest("a", "b").WithUnreachablePeer("b")
        );
        Assert.IsType<Decision.PollPeers>(node.Observe(given => given).Decision);
        var again = node.View.State.Peers.Readings[new("b")] with { PolledAt = node.View.At };
        Assert.IsType<Decision.ClearFailoverRequest>(
            node.Observe(given => given.WithState(s => s.Apply(new PeerResponded(again))), seconds: 2).Decision
        );
    }

    [Fact]
    public void IsRejected_WhenLeaderIsOnlyMember() =>
        Assert.Equal(
            "switchover is not possible: cluster does not have members except leader",
            RequestSwitchover("a", "")
                .WithCluster(c => c with { Members = [Given.CreateMember("a", PostgresRole.Primary)] })
                .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected)
                .Text
        );

    [Fact]
    public void IsRejected_WhenDcsIsUnavailable() =>
        Assert.Equal(
            RequestOutcome.Unavailable,
            RequestSwitchover("a", "b")
                .WithDcsUnavailable()
                .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected)
                .Outcome
        );

    [Fact]
    public void AdmitsFailoverToReceivingNode_WhenThereIsNoLeader() =>
        Given
            .Replica()
            .WithoutLeader()
            .WithAllPeersPolled()
            .WithRestRequest(new OperatorRequest.Failover(new NodeName("b")))
            .AssertDecision<Decision.AdmitRequest>(ReasonId.RequestAdmitted);

    [Fact]
    public void IsRejected_WhileAnotherRequestIsBeingWritten() =>
        AssertRejected(
            "switchover already in progress",
            RequestSwitchover("a", "b")
                .With(view =>
                    view with
                    {
                        Requests =
                        [
                            new(1, new OperatorRequest.Switchover(new("a"), new("c")), view.At, IsAdmitted: true),
                            view.Requests[0] with
                            {
                                Id = 2,
                            },
                        ],
                    }
                )
        );

    [Fact]
    public void IsRejectedByLeader_WhileAnotherRequestIsInDcs() =>
        AssertRejected("manual failover already in progress", RequestSwitchover("a", "b").WithFailoverRequest("", "c"));

    /// <summary>
    /// During a pause, a failover request stays in the DCS until its candidate is the primary. The candidate's
    /// <c>pre_promote</c> script may hang, so the operator must be able to replace the request.
    /// </summary>
    [Fact]
    public void ReplacesRequest_WhilePrePromoteScriptRuns() =>
        Given
            .Replica()
            .WithLeader("b")
            .WithLease(TimeSpan.Zero)
            .WithPrePromoteScript()
            .Paused()
            .WithFailoverRequest("", "b")
            .WithJob(new JobSpec.PrePromote(["ask"], TimeSpan.FromMinutes(5), new(98)))
            .WithRestRequest(new OperatorRequest.Failover(new NodeName("c")))
            .AssertDecision<Decision.PollPeers>(ReasonId.RequestPollingCandidates);

    [Fact]
    public void IsRejectedByReplica_WhileAnotherRequestIsInDcs() =>
        AssertRejected(
            "switchover already in progress",
            Given
                .Replica()
                .WithFailoverRequest("a", "c")
                .WithRestRequest(new OperatorRequest.Switchover(new("a"), new("b")))
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ReportsUnknownOutcome_WhenDcsDoesNotConfirm(bool isScheduled)
    {
        var dcs = new RefusingDcs(isUnavailable: true);
        var queue = new RequestQueue(TimeProvider.System);
        var wake = new WakeUp();
        var node = new NodeContext(new(new("a"), "batman", "", ""), wake);
        var background = new BackgroundTasks(wake, new(TimeProvider.System, NullLogger.Instance));
        var failsafe = new FailsafeEffects(
            new UnreachablePeers(),
            new InMemoryPromiseFile(),
            node,
            background,
            TimeProvider.System,
            NullLogger.Instance
        );
        var effects = new RequestEffects(
            dcs,
            new FixedSettings(HaSettings.Default),
            queue,
            failsafe,
            jobs: null!,
            new LoopServices(node, background, TimeProvider.System, NullLogger.Instance)
        );
        var pending = queue.TryEnqueue(
            new OperatorRequest.Switchover(new("a"), new("b"), isScheduled ? Given.Today : null)
        )!; // The queue is empty, so this succeeds.

        effects.Admit(
            Given.Primary().WithCluster(c => c with { Failover = c.Failover with { Version = new(99) } }),
            pending.Id
        );

        var result = Assert.IsType<RequestStatus.Finished>(await pending.Finished);
        Assert.Equal(RequestOutcome.Failed, result.Outcome);
        Assert.Contains(
            "did not confirm the request, but it may still be executed",
            result.Text,
            StringComparison.Ordinal
        );
        Assert.Equal([new DcsVersion(99)], dcs.ExpectedVersions); // The write must not replace a newer request.
    }

    [Fact]
    public void ReplacesRequest_WhenThereIsNoLeader() =>
        Given
            .Replica()
            .WithoutLeader()
            .WithFailoverRequest("", "c")
            .WithAllPeersPolled()
            .WithRestRequest(new OperatorRequest.Failover(new NodeName("b")))
            .AssertDecision<Decision.AdmitRequest>(ReasonId.RequestAdmitted);

    private static void AssertRejected(string text, Given given)
    {
        var rejection = given.AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected);
        Assert.Equal((RequestOutcome.Unavailable, text), (rejection.Outcome, rejection.Text));
    }
}
