using HaAgent.Model.Findings;
using HaAgent.Model.Operations;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Turns the verdicts on the latest backups into findings. It does no I/O.</summary>
public static class RepositoryFindings
{
    /// <summary>Returns the faults.</summary>
    /// <param name="verdicts">The result of <see cref="BackupTool.JudgeLatestAsync"/>.</param>
    public static IEnumerable<Finding> Describe(List<BackupVerdict> verdicts, AdviceCommands commands)
    {
        const string ArchiveAdvice = "Take a backup, or archive the file again. Then find out why it was lost.";
        var command = commands.CreateBackup();
        if (verdicts is not [.., { Defect: null } usable])
        {
            yield return FindingCatalog.BackupMissing.Warning(
                verdicts is [] ? "there is no base backup" : "no base backup is usable",
                verdicts.FirstOrDefault()?.Problem,
                "Check that the leader's host has mounted the repository. Take a backup, and check haagent.backup_schedule.",
                command
            );
            yield break;
        }

        if (verdicts[0].Defect is not null)
        {
            yield return FindingCatalog.BackupUnusable.Warning(
                "a restore would need an older backup than the last one",
                verdicts[0].Problem,
                "Take a full backup.",
                command
            );
        }

        if (usable.Gap is { } gap)
        {
            yield return FindingCatalog.ArchiveGap.Critical(
                "the WAL archive has a gap after the last usable backup",
                $"a recovery from {usable.Backup.Label} stops at {gap.File}",
                ArchiveAdvice,
                command
            );
        }
        else if (usable.MissingEarlierHistory is { } file)
        {
            yield return FindingCatalog.ArchiveGap.Warning(
                "the WAL archive lacks a history file, so a recovery to the timeline \"latest\" would end too early",
                file,
                ArchiveAdvice,
                command
            );
        }

        foreach (var risk in DescribeRisks(usable, commands))
        {
            yield return risk;
        }
    }

    private static IEnumerable<Finding> DescribeRisks(BackupVerdict usable, AdviceCommands commands)
    {
        if (usable.ForeignHistory is { } file)
        {
            yield return FindingCatalog.ArchiveGap.Warning(
                "the WAL archive has another server's timeline, which a recovery to \"latest\" would follow",
                file,
                "Stop that server's archiving. Then switch over, which starts a later timeline.",
                commands.Switchover()
            );
        }

        if (usable.PageErrors is { } flag)
        {
            yield return FindingCatalog.BackupUnusable.Warning(
                "the last backup may contain damaged pages",
                flag,
                "pgbackrest info --set names the files. If they belong to tables or indexes, switch over to a member with intact data, and take a full backup.",
                command: null
            );
        }

        if (usable.LaterTablespace is { } location)
        {
            yield return FindingCatalog.BackupUnusable.Warning(
                "a restore cannot pass the creation of a tablespace after the last backup",
                location,
                "Take a backup.",
                commands.CreateBackup()
            );
        }

        if (usable.OtherRepositoryProblem is { } problem)
        {
            yield return FindingCatalog.BackupUnusable.Warning(
                "a restore from one of the repositories would fail",
                problem,
                "Repair that repository, and take a full backup in it.",
                commands.ListBackups()
            );
        }
    }
}
