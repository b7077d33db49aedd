using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Operations.Execution;

namespace HaAgent.Operations.Steps;

/// <summary>Takes a backup of the primary. It discards data, because the tool then expires older backups.</summary>
internal sealed class BackupStep : StepType
{
    public override bool DiscardsData => true;

    public override string Describe(string member) => $"back up {member}";

    public static async Task<StepOutcome?> BackUpAsync(StepContext step, BackupType type)
    {
        // Until such WAL is archived, pg_wal has symbolic links to it, which pgBackRest refuses.
        await step.WaitAsync("WAL from before the promotion is not archived", status =>
            status.Postgres.UnarchivedWalFiles == 0
        );
        return await step.RunAsPrimaryAsync(async () =>
        {
            var hasRoom = await step.Tools.Backups.HasRoomForHoldAsync(step.Cancellation);
            var hold = ExpiryHold.Find(step.Cluster.Operations, hasRoom, step.Member.Clock.GetUtcNow());
            var outcome = await step.Tools.Backups.CreateAsync(type, mayExpire: hold is null, step.Cancellation);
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
}
