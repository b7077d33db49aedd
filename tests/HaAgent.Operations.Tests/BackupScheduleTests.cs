using System.Text.Json.Nodes;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings.Dynamic;

namespace HaAgent.Operations.Tests;

public class BackupScheduleTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void RunsOncePerCluster_AndMakesUpAMissedRun()
    {
        var schedule = new BackupSchedule();
        var config = Configure("0 2 * * *");
        Assert.Null(schedule.FindDue(ClusterState.Empty, config, Noon));

        var run = schedule.FindDue(ClusterState.Empty, config, Noon.AddHours(14))!.Schedule!;
        var cluster = new ClusterState { Operations = OperationRecords.None with { Backups = new([run]) } };

        Assert.Null(schedule.FindDue(cluster, config, Noon.AddHours(14)));
        Assert.Null(new BackupSchedule().FindDue(cluster, config, Noon.AddHours(37)));
        Assert.NotNull(new BackupSchedule().FindDue(cluster, config, Noon.AddDays(2)));
        Assert.Null(schedule.FindDue(cluster, Configure("0 3 * * *"), Noon.AddDays(2)));
    }

    [Fact]
    public void IgnoresARecordThatDeniesItsOwnLastRun()
    {
        var schedule = new BackupSchedule();
        var config = Configure("0 2 * * *");
        schedule.FindDue(ClusterState.Empty, config, Noon);
        var run = schedule.FindDue(ClusterState.Empty, config, Noon.AddHours(14))!.Schedule!;
        schedule.RecordStart(run);
        var forged = new ClusterState
        {
            Operations = OperationRecords.None with { Backups = new([run with { At = Noon }]) },
        };

        Assert.Null(schedule.FindDue(forged, config, Noon.AddHours(15)));
    }

    [Fact]
    public void IgnoresARunInTheFuture()
    {
        var schedule = new BackupSchedule();
        var config = Configure("0 2 * * *");
        schedule.FindDue(ClusterState.Empty, config, Noon);
        var run = schedule.FindDue(ClusterState.Empty, config, Noon.AddYears(1))!.Schedule!;
        var cluster = new ClusterState { Operations = OperationRecords.None with { Backups = new([run]) } };

        Assert.NotNull(schedule.FindDue(cluster, config, Noon.AddHours(14)));
    }

    [Fact]
    public void BacksUpOnceForEachGap_IfBackupsAreScheduled()
    {
        var config = Configure("0 2 * * *");
        var run = BackupSchedule.FindDueAfterGap(ClusterState.Empty, config, "first", Noon)!.Schedule!;
        var cluster = new ClusterState { Operations = OperationRecords.None with { Backups = new([run]) } };

        Assert.Null(BackupSchedule.FindDueAfterGap(cluster, config, "first", Noon.AddHours(1)));
        Assert.NotNull(BackupSchedule.FindDueAfterGap(cluster, config, "second", Noon.AddHours(1)));
        Assert.Null(BackupSchedule.FindDueAfterGap(cluster, Configure("0 2 * * *", "verify"), "second", Noon));
    }

    [Fact]
    public void IsACommandSetting() =>
        Assert.Equal(
            "haagent.backup_schedule",
            CommandSetting.FormatPaths(CommandSettings.FindChanged([], Configure("* * * * *")))
        );

    private static JsonObject Configure(string expression, string entry = "full") =>
        new() { ["haagent"] = new JsonObject { ["backup_schedule"] = new JsonObject { [entry] = expression } } };
}
