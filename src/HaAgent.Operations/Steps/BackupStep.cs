using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Takes a backup of the primary. It discards data, because the tool then expires older backups.</summary>
internal sealed class BackupStep : StepType
{
    public override bool DiscardsData => true;

    public override string Describe(string member) => $"back up {member}";

    /// <summary>Takes a backup, and lets older ones expire unless an <see cref="ExpiryHold"/> applies.</summary>
    /// <returns>Null if this member is not, or has not remained, the primary.</returns>
    public static async Task<StepOutcome?> BackUpAsync(StepContext step, BackupType type)
    {
        // Until such WAL is archived, pg_wal has symbolic links to it, which pgBackRest refuses.
        await step.WaitAsync("WAL from before the promotion is not archived", status =>
            status.Postgres.UnarchivedWalFiles == 0
        );
        return await step.RunAsPrimaryAsync(async () =>
        {
            if (step.Operation.Schedule is { Entry: ScheduledRun.GapEntry } gap)
            {
                return await BackUpAfterGapAsync(step, type, gap.Expression);
            }

            // Measuring the repository lists its archive, and the result can only end a hold.
            var now = step.Member.Clock.GetUtcNow();
            var mayHold = ExpiryHold.Find(step.Cluster.Operations, hasRoom: true, now) is not null;
            var hasRoom = mayHold ? await step.Tools.Backups.HasRoomForHoldAsync(step.Cancellation) : null;
            var hold = ExpiryHold.Find(step.Cluster.Operations, hasRoom, now);
            if (hold is not null && hasRoom == false && !step.Operation.IsCutover)
            {
                // pgBackRest expires only after a backup, so a full repository would stay full after the hold.
                throw new StepFailedException(
                    $"the repository is nearly full, and nothing may expire, because {hold.Reason}; resume or abort that operation"
                );
            }

            var outcome = await step.Tools.Backups.CreateAsync(type, mayExpire: hold is null, step.Cancellation);

            // One approval permits one backup. Repeated ones would expire all older backups.
            step.Host.RevokeApproval(OperationSlot.Backup);
            return hold is null || step.Operation.IsCutover
                ? outcome
                : outcome with
                {
                    Note = $"no backup was expired, because {hold.Reason}",
                };
        });
    }

    internal override Task<StepOutcome?> ExecuteAsync(StepContext step) =>
        BackUpAsync(step, step.Operation.Request.Type);

    /// <summary>Expires nothing, because repeated failovers could otherwise replace all scheduled backups.</summary>
    private static async Task<StepOutcome> BackUpAfterGapAsync(StepContext step, BackupType type, string missingFile)
    {
        StepFailedException.Require(
            await step.Tools.Backups.HasRoomForHoldAsync(step.Cancellation) != false,
            "the WAL archive has a gap, and the repository is too full for a backup that expires nothing"
        );
        var outcome = await step.Tools.Backups.CreateAsync(type, mayExpire: false, step.Cancellation);
        step.Host.RevokeApproval(OperationSlot.Backup);
        return outcome with { Note = $"the WAL archive lacks {missingFile}; no backup was expired" };
    }
}
