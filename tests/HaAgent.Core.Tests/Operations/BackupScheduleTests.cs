using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations;

namespace HaAgent.Core.Tests.Operations;

public class BackupScheduleTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void RunsOncePerCluster_AndMakesUpAMissedRun()
    {
        var (schedule, config) = (new BackupSchedule(), Configure("0 2 * * *"));
        Assert.Null(schedule.FindDue(ClusterState.Empty, config, Noon));

        var run = schedule.FindDue(ClusterState.Empty, config, Noon.AddHours(14))!.Schedule!;
        var cluster = new ClusterState { Operations = new OperationRecord(Drained: [], [run]) };

        Assert.Null(schedule.FindDue(cluster, config, Noon.AddHours(14)));
        Assert.Null(new BackupSchedule().FindDue(cluster, config, Noon.AddHours(37)));
        Assert.NotNull(new BackupSchedule().FindDue(cluster, config, Noon.AddDays(2)));
        Assert.Null(schedule.FindDue(cluster, Configure("0 3 * * *"), Noon.AddDays(2)));
    }

    [Theory]
    [InlineData(OperationState.Failed, 37, false)]
    [InlineData(OperationState.Failed, 38, true)]
    [InlineData(OperationState.Aborted, 14, true)]
    public void WaitsOneDay_WhenAFailedCutoverCanBeResumed(OperationState state, int hours, bool isDue)
    {
        FinishedStep[] finished = [new(new(StepAction.Commit, "a"), new())];
        var upgrade = new ClusterOperation(new(OperationKind.Upgrade), Noon, ["a"], finished) { State = state };
        var cluster = new ClusterState { Operations = OperationRecord.None with { Last = upgrade } };
        var (schedule, config) = (new BackupSchedule(), Configure("0 2 * * *"));
        Assert.Null(schedule.FindDue(cluster, config, Noon));

        Assert.Equal(isDue, schedule.FindDue(cluster, config, Noon.AddHours(hours)) is not null);
    }

    private static JsonObject Configure(string expression) =>
        new() { ["haagent"] = new JsonObject { ["backup_schedule"] = new JsonObject { ["full"] = expression } } };
}
