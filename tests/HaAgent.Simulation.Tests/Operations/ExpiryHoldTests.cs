using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations;

namespace HaAgent.Simulation.Tests.Operations;

public class ExpiryHoldTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;
    private static readonly StepOutcome RestoreFailure = new("a file is damaged") { IsRestoreFailure = true };
    private static readonly StepOutcome NoSpace = new("there is no scratch space");

    [Theory]
    [InlineData(true, 30, true)]
    [InlineData(false, 0, false)]
    [InlineData(null, 6, true)]
    [InlineData(null, 8, false)]
    public void FailedTestHolds_WhileTheRepositoryCanAffordIt(bool? hasRoom, int days, bool isHeld)
    {
        var records = AfterTests(RestoreFailure, RestoreFailure, RestoreFailure);

        Assert.Equal(isHeld, ExpiryHold.Find(records, hasRoom, Start.AddDays(days)) is not null);
    }

    [Fact]
    public void TestThatCannotRun_NeitherStartsNorEndsAHold()
    {
        Assert.Null(ExpiryHold.Find(AfterTests(NoSpace), hasRoom: true, Start));
        Assert.NotNull(ExpiryHold.Find(AfterTests(RestoreFailure, NoSpace), hasRoom: true, Start));
        Assert.Null(ExpiryHold.Find(AfterTests(RestoreFailure, NoSpace, null), hasRoom: true, Start));
    }

    [Theory]
    [InlineData(OperationState.Running, false, 30, true)]
    [InlineData(OperationState.Waiting, false, 30, true)]
    [InlineData(OperationState.Failed, true, 6, true)]
    [InlineData(OperationState.Failed, true, 8, false)]
    [InlineData(OperationState.Failed, false, 0, false)]
    [InlineData(OperationState.RolledBack, true, 0, false)]
    public void RestoreHolds_UntilItHasEnded(OperationState state, bool hasRoom, int days, bool isHeld)
    {
        var restore = new ClusterOperation(new(OperationKind.Restore), Start, [], []) { State = state };
        var records = OperationRecords.None with { Runbook = new(restore) };

        Assert.Equal(isHeld, ExpiryHold.Find(records, hasRoom, Start.AddDays(days)) is not null);
    }

    /// <summary>Returns the records after one restore test a day. Null is a test that has passed.</summary>
    private static OperationRecords AfterTests(params StepOutcome?[] failures)
    {
        var record = OperationRecords.None.Backups;
        foreach (var (day, failure) in failures.Index())
        {
            var test = new ClusterOperation(new(OperationKind.Verify), Start.AddDays(day), [], [], Failure: failure)
            {
                State = failure is null ? OperationState.Succeeded : OperationState.Failed,
            };
            record = OperationTransitions.Apply(record, test);
        }

        return OperationRecords.None with
        {
            Backups = record,
        };
    }
}
