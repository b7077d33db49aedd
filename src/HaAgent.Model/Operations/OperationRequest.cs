using System.Text.Json.Serialization;

namespace HaAgent.Model.Operations;

/// <summary>The body of <c>POST /operation</c>.</summary>
/// <param name="Member">The member to drain, undrain or forget, or on which a cutover creates the data.</param>
/// <param name="KeepLeader">Whether a rollout restarts the leader instead of switching over.</param>
/// <param name="DrainSeconds">How long a member fails the health check for reads before it may stop.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record OperationRequest(
    OperationKind Kind,
    string? Member = null,
    bool KeepLeader = false,
    int DrainSeconds = OperationRequest.DefaultDrainSeconds,
    BackupType Type = BackupType.Full
)
{
    /// <summary>HAProxy's usual <c>inter 3s fall 3</c> takes 9 s.</summary>
    public const int DefaultDrainSeconds = 10;

    public RestoreTarget? Target { get; init; }

    /// <summary>Whether a restore cuts over without waiting for the operator.</summary>
    public bool SkipInspection { get; init; }

    /// <summary>The major version to upgrade to.</summary>
    public int Version { get; init; }

    /// <summary>Whether the operation may lose logical slots, in <c>pg_upgrade</c> or in a switchover.</summary>
    public bool AllowSlotLoss { get; init; }

    public override string ToString() =>
        Kind switch
        {
            OperationKind.Restore => $"restore to {Target}",
            OperationKind.Upgrade => $"upgrade to PostgreSQL {Version}",
            OperationKind.DiscardOld => "removal of the old data",
            OperationKind.Drain => $"drain of {Member}",
            OperationKind.Undrain => $"return of {Member} to service",
            OperationKind.Forget => $"removal of {Member}",
            OperationKind.Backup => $"{Type.ToString().ToLowerInvariant()} backup",
            OperationKind.Verify => "restore test",
            _ => "rollout",
        };
}
