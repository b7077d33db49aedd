using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>
/// What a node keeps outside its data directory and outside the DCS, so that it notices when either goes back in time.
/// </summary>
/// <remarks>docs/adr/0027-write-gate.md.</remarks>
public sealed record NodeRecord
{
    /// <summary>The PostgreSQL system identifier in decimal. The record is void for any other cluster.</summary>
    public string SystemIdentifier { get; init; } = "";

    /// <summary>
    /// The <see cref="DataDirectory.Initialized.CopyId"/> of the directory that the record describes.
    /// </summary>
    public string CopyId { get; init; } = "";

    /// <summary>The highest WAL position that this node is known to have had on disk.</summary>
    public WalPosition Reached { get; init; }

    /// <summary>
    /// The data directory was replaced, restored or rewound since <c>/sync</c> began to name this node.
    /// </summary>
    public bool IsUnverified { get; init; }

    /// <summary>
    /// A comparison found history here that the leader's cannot have replaced. Only an operator repairs it.
    /// </summary>
    public bool HasNewerHistory { get; init; }

    /// <summary>The timeline of the last leader that this node knows of.</summary>
    public Timeline ClusterTimeline { get; init; }

    public DcsMark Dcs { get; init; }

    /// <summary><c>/sync</c> as last seen in an intact DCS. Its version is not saved.</summary>
    public SyncState Sync { get; init; } = SyncState.Off;
}

/// <summary>Where the <see cref="NodeRecord"/> outlives the agent and a reboot.</summary>
public interface INodeRecordFile
{
    /// <summary>Reads the record once, when the agent starts.</summary>
    /// <returns>Null if there is none, or if it cannot be read. Nothing is thrown.</returns>
    NodeRecord? Read();

    /// <summary>Replaces the record atomically and durably, without blocking the caller's thread.</summary>
    /// <returns>Not done, with the error message, if the record could not be written. Nothing is thrown.</returns>
    Task<StepResult> SaveAsync(NodeRecord record, CancellationToken stop);
}
