using HaAgent.Ctl.Doctor.Gathering;
using HaAgent.Model.Doctor;
using static HaAgent.Ctl.Doctor.Checks.CheckSteps;

namespace HaAgent.Ctl.Doctor.Checks;

/// <summary>Checks the disks, the slots and the archiving that can fill them, and the event journal.</summary>
internal static class StorageChecks
{
    private const long WalSegmentBytes = 16 << 20;
    private const long Gibibyte = 1 << 30;
    private const double MaxArchiverStallSeconds = 60;

    public static IEnumerable<Finding> CheckDiskSpace(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply =>
            reply.Node.Disks.Check(disks =>
                // Directories on one file system have the same size, and get only one finding.
                disks.DistinctBy(disk => (disk.TotalBytes / WalSegmentBytes, GetStatus(disk))).Select(CheckDisk)
            )
        );

    public static IEnumerable<Finding> CheckSlots(ClusterEvidence evidence) =>
        evidence.ForEachServer(
            (server, node) =>
            {
                var largest = server.Slots.Select(slot => slot.RetainedBytes).DefaultIfEmpty().Max();
                return server
                    .Slots.Select(slot => CheckSlot(slot, server, node, evidence))
                    .OrOk($"the slots retain {FormatBytes(largest)} of WAL");
            }
        );

    public static IEnumerable<Finding> CheckArchiving(ClusterEvidence evidence) =>
        evidence.ForEachServer((server, _) => [CheckArchiver(server.Archiver)]);

    public static IEnumerable<Finding> CheckJournal(ClusterEvidence evidence) =>
        evidence.ForEachNode(reply =>
            [
                reply.Node.JournalFault is { } fault
                    ? Finding.Warning(
                        fault,
                        "Check the file's disk and permissions. After a corruption, restart the agent to clear this warning."
                    )
                    : Finding.Ok("the event journal reports no fault"),
            ]
        );

    private static CheckStatus GetStatus(DiskUsage disk) =>
        disk.FreeBytes switch
        {
            < 3 * WalSegmentBytes => CheckStatus.Critical,
            var free when free < Math.Min(disk.TotalBytes / 20, 20 * Gibibyte) => CheckStatus.Critical,
            var free when free < Math.Min(disk.TotalBytes / 10, 100 * Gibibyte) => CheckStatus.Warning,
            _ => CheckStatus.Ok,
        };

    private static Finding CheckDisk(DiskUsage disk)
    {
        var percent = (long)(100.0 * disk.FreeBytes / Math.Max(disk.TotalBytes, 1));
        var message =
            $"{FormatBytes(disk.FreeBytes)} of {FormatBytes(disk.TotalBytes)} ({percent}%) are free for {disk.Path}";
        return GetStatus(disk) is var status and not CheckStatus.Ok
            ? new Finding(
                status,
                message,
                "Free or add space, and see the checks slots and archiving. Never delete files in pg_wal."
            )
            : Finding.Ok(message);
    }

    private static Finding? CheckSlot(
        SlotUsage slot,
        ServerDiagnosis server,
        NodeDiagnosis node,
        ClusterEvidence evidence
    )
    {
        if (slot.IsLost)
        {
            return Finding.Warning(
                $"the slot {slot.Name} has lost WAL that its consumer needs",
                "Drop the slot, and reinitialize its consumer."
            );
        }

        // The agent advances the slots on standbys and those of cascading members once per HA cycle. They are inactive,
        // and lag under load.
        var isAdvanced = server.InRecovery || evidence.Members.Any(member => member.IsStreamingOwnerOf(slot.Name));
        var limit = slot.IsActive || isAdvanced ? server.MaxWalBytes : 2 * WalSegmentBytes;
        var free = node.Disks.Value?.FirstOrDefault(disk => disk.HoldsWal)?.FreeBytes;
        var exceedsFreeSpace = slot.RetainedBytes > WalSegmentBytes && slot.RetainedBytes > free;
        if (slot.RetainedBytes <= limit && !exceedsFreeSpace)
        {
            return null;
        }

        var state = slot.IsActive ? "active" : "inactive";
        return Finding.Problem(
            exceedsFreeSpace,
            $"the {state} slot {slot.Name} retains {FormatBytes(slot.RetainedBytes)} of WAL"
                + (free is { } bytes ? $", and {FormatBytes(bytes)} are free" : ""),
            "Let the slot's consumer catch up, drop the slot, or set max_slot_wal_keep_size."
        );
    }

    private static Finding CheckArchiver(ArchiverState archiver) =>
        archiver switch
        {
            { KeptFiles: > 0 } => Finding.Critical(
                $"WAL from this member's time as primary is not archived yet; WAL files waiting: {archiver.KeptFiles}",
                "Fix archive_command or its destination. The agent retries, and its log has the error."
            ),
            { IsActive: false, IsEnabled: true } => Finding.Ok(
                "archiving is on, and begins when this standby is promoted"
            ),
            { IsActive: false } => Finding.Ok("archiving is off on this server"),
            { HasCommand: false } => Finding.Warning(
                $"archiving is on, but archive_command is empty; WAL files waiting: {archiver.WaitingFiles}",
                "Set archive_command, or turn archive_mode off."
            ),
            { FailedFile: { } file, WaitingFiles: > 0 } => Finding.Critical(
                $"archiving fails for {file}; WAL files waiting: {archiver.WaitingFiles}",
                "Fix archive_command or its destination. PostgreSQL's log has the command's error."
            ),
            { WaitingFiles: > 0, StalledSeconds: > MaxArchiverStallSeconds } => Finding.Critical(
                $"no file has been archived for {FormatSeconds(archiver.StalledSeconds)}; WAL files waiting: {archiver.WaitingFiles}",
                "Check whether archive_command hangs or cannot be executed. See PostgreSQL's log."
            ),
            _ => Finding.Ok($"no archiving attempt is failing; WAL files waiting: {archiver.WaitingFiles}"),
        };
}
