using HaAgent.Features.Health.Scheduling;
using HaAgent.Features.Runbooks.Backup;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Operations;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Monitoring;

namespace HaAgent.Features.Runbooks.Restore;

/// <summary>Warns if the member that a restore would choose has no room for a second copy of the data.</summary>
/// <remarks>The restore test does not show that, because its scratch directory may be on another volume.</remarks>
internal sealed class RestoreRoomCheck(SharedListing listing, ServerClient postgres, TimeProvider clock)
{
    public async Task<IEnumerable<Finding>> RunAsync(CheckContext check)
    {
        var tool = listing.CreateTool(check);
        if (!tool.CanList || check.Status.LastCluster is not { } cluster || check.Status.Settings.Standby is not null)
        {
            return [];
        }

        var restore = OperationTransitions.Start(cluster, new(OperationKind.Restore), clock.GetUtcNow());
        if (restore.Request.Member != check.Status.Name.Value)
        {
            return [];
        }

        try
        {
            return (await listing.GetAsync(check)).Backups is [.., var latest] ? Judge(latest.Bytes) : [];
        }
        catch (StepFailedException) when (check.IsLeader || BackupCheck.ChecksReplica(tool, check))
        {
            return check.Earlier; // BackupCheck reports the failure.
        }
    }

    internal Finding[] Judge(long backupBytes)
    {
        var tablespaces = LinkedDirectory.FindAll(postgres.DataDirectory).Where(linked => linked.Prefix.Length > 0);
        string[] paths = [postgres.DataDirectory, .. tablespaces.Select(linked => linked.Target)];
        if (DiskSpace.FindShortage(backupBytes, paths) is not { } shortage)
        {
            return [];
        }

        return
        [
            FindingCatalog.RestoreNoRoom.Warning(
                "a restore in place has no room for a second copy of the data",
                shortage,
                "Enlarge the volume. Until then, a restore must replace the data directories: see docs/maintain/restore.md#create-the-cluster-again-from-a-backup.",
                command: null
            ),
        ];
    }
}
