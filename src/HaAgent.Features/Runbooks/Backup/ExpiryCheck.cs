using HaAgent.Features.Health.Scheduling;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;

namespace HaAgent.Features.Runbooks.Backup;

/// <summary>Reports, on the leader, a repository that retains too much or too little.</summary>
internal sealed class ExpiryCheck(SharedListing listing, TimeProvider clock)
{
    /// <summary>A hold is reported when this many full backups have been taken during it.</summary>
    private const int FullBackupsInLongHold = 2;

    /// <summary>A hold is also reported after this time.</summary>
    private static readonly TimeSpan LongHold = TimeSpan.FromDays(1);

    public async Task<IEnumerable<Finding>> RunAsync(CheckContext check)
    {
        var tool = listing.CreateTool(check);
        if (!check.IsLeader || !tool.CanList || check.Status.LastCluster?.Operations is not { } records)
        {
            return [];
        }

        BackupInfo[] backups;
        try
        {
            (backups, _) = await listing.GetAsync(check);
        }
        catch (StepFailedException)
        {
            return check.Earlier; // BackupCheck reports the failure.
        }

        return await FindAsync(tool, backups, records, check);
    }

    internal async Task<List<Finding>> FindAsync(
        BackupTool tool,
        BackupInfo[] backups,
        OperationRecords records,
        CheckContext check
    )
    {
        var fulls = Array.FindAll(backups, backup => backup.Type == "full");
        var isUnmeasured = false;
        var volumes = await RepositoryVolume.FindAllAsync(tool, backups, CancellationToken.None, () =>
            isUnmeasured = true
        );
        var findings = check.KeepEarlier([.. Describe(volumes)], old =>
            isUnmeasured && old.Kind == FindingCatalog.RepositoryFull
        );

        // Measuring the repository lists its archive, and the result can only end a hold.
        var now = clock.GetUtcNow();
        var hasRoom = ExpiryHold.Find(records, hasRoom: true, now) is null
            ? null
            : RepositoryVolume.HaveRoomForHold(volumes);
        if (ExpiryHold.Find(records, hasRoom, now) is { } hold && Lasts(hold))
        {
            var evidence =
                $"for {Quantities.FormatSeconds((now - hold.Since).TotalSeconds)}; full backups: {fulls.Length}";
            findings.Add(
                FindingCatalog.ExpiryHeld.Warning(
                    $"no backup expires, because {hold.Reason}",
                    evidence,
                    hold.Remedy,
                    null
                )
            );
        }

        // With a retention of one, the old backup expires before the new one has been checked or tested.
        var only = fulls.Length == 1 ? fulls[0] : null;
        if (only?.Stored is { } stored && await HasExpiredAllOthersAsync(tool, stored))
        {
            findings.Add(
                FindingCatalog.RetentionLow.Warning(
                    "only one full backup is retained",
                    $"all full backups before {only.Label} have expired",
                    "Set repo1-retention-full to 2 or more in pgBackRest's configuration, and take a full backup.",
                    check.Commands.CreateBackup()
                )
            );
        }

        return findings;

        bool Lasts(ExpiryHold hold) =>
            now - hold.Since > LongHold || fulls.Count(full => full.FinishedAt > hold.Since) >= FullBackupsInLongHold;
    }

    internal static IEnumerable<Finding> Describe(List<RepositoryVolume?> volumes) =>
        from volume in volumes
        where volume is { IsNearlyFull: true }
        select FindingCatalog.RepositoryFull.Warning(
            "the backup repository is nearly full",
            $"{volume.Path} has {Quantities.FormatBytes(volume.FreeBytes)} free, and a full backup takes {Quantities.FormatBytes(volume.BackupBytes)}",
            "Archiving stops when it is full. Enlarge it, or lower the retention and run pgbackrest expire.",
            command: null
        );

    /// <summary>Distinguishes a retention of one from the first backup of a cluster or of a version.</summary>
    private static async Task<bool> HasExpiredAllOthersAsync(BackupTool tool, StoredBackup backup)
    {
        // pgBackRest keeps the manifests of expired backups in backup.history.
        return await CountAsync(backup.Parent.Join("backup.history"), "--recurse", @"--filter=F\.manifest") > 1
            && await CountAsync(backup.Parent, "--filter=F$") == 1;

        async Task<int> CountAsync(RepositoryPath path, params string[] options)
        {
            string[] arguments = [.. path.GetOptions(), .. options, "--output=json", "repo-ls", path.Path];
            return JsonInput.Parse(await tool.ReadAsync(arguments, CancellationToken.None)).GetFields().Count();
        }
    }
}
