using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Restore;
using HaAgent.Model.Operations;

namespace HaAgent.Features.Tests.Runbooks.Restore;

public class BackupChoiceTests
{
    private static readonly DateTimeOffset Noon = new(2030, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void SelectsTheNamedBackup_OnlyIfItPrecedesTheTarget()
    {
        BackupInfo[] backups = [new("a", Noon, Lsn: 100), new("b", Noon, Lsn: 200), new("c", Noon, Lsn: 300)];

        Assert.Equal(backups[..2], BackupChoice.Select(backups, new(Lsn: 250)));
        Assert.Equal(backups[..1], BackupChoice.Select(backups, new(Lsn: 250) { Backup = "a" }));
        Assert.Throws<StepFailedException>(() => BackupChoice.Select(backups, new(Lsn: 250) { Backup = "c" }));
    }

    [Fact]
    public void FindsOnlyAGapBeforeTheTarget()
    {
        var verdict = new BackupVerdict(new("a", Noon)) { Gap = new("segment", new(200), Noon) };
        RestoreTarget[] before = [new(Noon.AddMinutes(-1)), new(Lsn: 199), new(End: true) { AcceptLoss = true }];
        RestoreTarget[] after = [new(Noon.AddMinutes(1)), new(Lsn: 200), new(End: true)];

        Assert.All(before, target => Assert.Null(BackupChoice.FindGapBefore(verdict, target)));
        Assert.All(after, target => Assert.NotNull(BackupChoice.FindGapBefore(verdict, target)));
    }
}
