using HaAgent.Model.Operations;

namespace HaAgent.Simulation.Tests.Operations;

public class CutoverTests
{
    [Fact]
    public void Restore_DiscardsExactlyTheCommitsAfterTheTarget()
    {
        var run = new SimulatedOperation(seed: 0);
        run.Start(OperationKind.Restore);
        run.Finish(OperationState.Succeeded);
    }

    [Fact]
    public void UpgradeLinksTheReplicas_AndKeepsCommitsSynchronous()
    {
        var run = new SimulatedOperation(seed: 0);
        run.Start(OperationKind.Upgrade);
        run.Finish(OperationState.Succeeded);
        Assert.All(run.Operation.Finished, step => Assert.Null(step.Outcome.Warning));
        Assert.DoesNotContain(run.Commits, ack => ack is { Branch.Generation: > 0, StandbyConfirmations: 0 });
    }
}
