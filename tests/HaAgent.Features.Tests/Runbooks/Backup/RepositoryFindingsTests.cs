using HaAgent.Features.Runbooks.Backup;
using HaAgent.Model.Values;

namespace HaAgent.Features.Tests.Runbooks.Backup;

[Quick]
public class RepositoryFindingsTests
{
    private static readonly BackupVerdict Intact = new(new("F1", DateTimeOffset.UnixEpoch));
    private static readonly BackupVerdict Broken = Intact with { IncompleteBackup = "F1" };

    [Fact]
    public void LossOfAllBackupsIsCritical()
    {
        Assert.Equal("backup_missing Warning", Describe([], hasHadBackup: false));
        Assert.Equal("backup_unusable Critical", Describe([]));
        Assert.Equal("backup_unusable Critical", Describe([Broken], hasHadBackup: false));
        Assert.Equal("backup_unusable Warning", Describe([Broken, Intact]));
    }

    [Fact]
    public void GapIsCritical() =>
        Assert.Equal("archive_gap Critical", Describe([Intact with { Gap = new("00000002.history") }]));

    [Fact]
    public void UnreadableRepositoryNamesTheMember()
    {
        var finding = RepositoryFindings.DescribeUnreadable(new("wrong key")).From(new NodeName("b"));

        Assert.Equal(("repository_unreadable", "b"), finding.Key);
    }

    private static string Describe(List<BackupVerdict> latest, bool hasHadBackup = true) =>
        string.Join(
            ", ",
            RepositoryFindings
                .Describe(new(latest, Tested: null, Failure: null), hasHadBackup, new("demo", new NodeName("a")))
                .Select(finding => $"{finding.Id} {finding.Severity}")
        );
}
