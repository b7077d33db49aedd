using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Evidence;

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
    public void PollsMembers_WhenLockWasInherited() => AssertPolls(Restarting().ObtainedBy(LockOrigin.Inherited));

    private static void AssertPolls(NodeView view) =>
        Assert.Equal(ReasonId.GatePollsMembers, Decider.Decide(view).Decision.Reason.Id);

    private static Given Restarting(ControlState state = ControlState.ShutDown, int secondsAgo = 0)
    {
        var given = Given.Stopped("a").WithLease(TimeSpan.Zero).ObtainedBy(LockOrigin.Incumbent);
        var restart = Restart.Of(Given.Primary(), requestId: 1, timeout: null);
        var stopped = new ServerProcess.None(Given.Now - TimeSpan.FromSeconds(secondsAgo));
        return given
            .Directory(given.Build().Directory()! with { State = state, HasStandbySignal = false })
            .With(v => v with { Postgres = v.Postgres with { Process = stopped } })
            .State(s => s.After(new OperationBegan(restart)));
    }
}
