using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Repair;

/// <summary>
/// Tests when the leader may start its primary again during a requested restart without first polling the other
/// members.
/// </summary>
public class PlannedRestartTests
{
    [Fact]
    public void StartsWithoutPoll_AfterCleanShutdown()
    {
        var start = Assert.IsType<Decision.StartJob>(Decider.Decide(Restarting()).Decision);

        Assert.IsType<JobSpec.StartPrimary>(start.Job);
    }

    [Fact]
    public void PollsMembers_WhenShutdownWasNotClean() => AssertPolls(Restarting(ControlState.InProduction));

    [Fact]
    public void PollsMembers_WhenStartWasDelayed() => AssertPolls(Restarting(secondsAgo: 2));

    [Fact]
    public void PollsMembers_WhenLockWasInherited() => AssertPolls(Restarting().WithLockOrigin(LockOrigin.Inherited));

    private static void AssertPolls(NodeView view) =>
        Assert.Equal(ReasonId.WriteGatePollingMembers, Decider.Decide(view).Decision.Reason.Id);

    private static Given Restarting(ControlState state = ControlState.ShutDown, int secondsAgo = 0)
    {
        var given = Given.Stopped("a").WithLease(TimeSpan.Zero).WithLockOrigin(LockOrigin.Incumbent);
        var restart = Restart.Create(Given.Primary(), requestId: 1, timeout: null);
        var stopped = new ServerProcess.None(Given.Now - TimeSpan.FromSeconds(secondsAgo));
        return given
            .WithDirectory(given.Build().Directory()! with { State = state, HasStandbySignal = false })
            .With(current => current with { Postgres = current.Postgres with { Process = stopped } })
            .WithState(s => s.Apply(new ProcedureStarted(restart)));
    }
}
