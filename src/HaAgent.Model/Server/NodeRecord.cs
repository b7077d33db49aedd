using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// The state that a node saves in a local file. By comparing this record with the current state, the node can detect
/// that its data directory or the DCS was restored to an older state.
/// </summary>
/// <remarks>See docs/develop/adr/0027-write-gate.md.</remarks>
public sealed record NodeRecord
{
    /// <summary>The PostgreSQL system identifier in decimal. The record does not apply to any other cluster.</summary>
    public string SystemIdentifier { get; init; } = "";

    /// <summary>
    /// The <see cref="DataDirectory.Initialized.CopyId"/> of the directory that the record describes.
    /// </summary>
    public string CopyId { get; init; } = "";

    /// <summary>The highest WAL position that this node is known to have had on disk.</summary>
    public WalPosition HighestPosition { get; init; }

    /// <summary>
    /// The highest position on the local timeline that the synchronous standbys are known to have confirmed; unknown
    /// outside synchronous mode. Data that has diverged from the leader before this position is kept.
    /// </summary>
    public WalPosition Acknowledged { get; init; }

    /// <summary>
    /// Whether the data directory may lack commits that this node acknowledged as a synchronous standby. That is
    /// possible if the directory was replaced, restored or rewound after this node was added to the <c>/sync</c> key.
    /// </summary>
    public bool IsUnverified { get; init; }

    /// <summary>
    /// Whether a divergence check found local WAL that may be newer than the leader's, or that was acknowledged and
    /// that the leader lacks. The agent never rewinds or removes such data on its own.
    /// </summary>
    public bool HasNewerHistory { get; init; }

    /// <summary>
    /// Whether the previous record could not be read, so that any local WAL may have been acknowledged. This ends when
    /// the node leads, has caught up with a leader, or gets other data.
    /// </summary>
    public bool WasUnreadable { get; init; }

    /// <summary>The last <see cref="QuorumRecovery.AbandonedDcs"/> that this node has seen; 0 if none.</summary>
    public ulong AbandonedDcs { get; init; }

    /// <summary>The cluster ID that <see cref="Dcs"/> had before its present one; 0 if it has never changed.</summary>
    public ulong PreviousDcs { get; init; }

    /// <summary>
    /// Whether the data may have commits that the recovery from a lost quorum has left behind. This ends when the node
    /// leads, has caught up with a leader, or gets other data.
    /// </summary>
    public bool PredatesRecovery { get; init; }

    /// <summary>Whether diverged WAL must be kept even if it lies beyond <see cref="Acknowledged"/>.</summary>
    public bool MayAllWalBeAcknowledged => WasUnreadable || PredatesRecovery;

    /// <summary>The number of the last cluster generation that this node has joined; 0 if there was none.</summary>
    public long Generation { get; init; }

    /// <summary>The newest value of <c>haagent/state</c> that this node has seen.</summary>
    public LastingState LastingState { get; init; } = LastingState.None;

    /// <summary>The system identifier from before the last major upgrade; empty if there was none.</summary>
    public string PreviousSystemIdentifier { get; init; } = "";

    /// <summary>
    /// The timeline of the last leader that this node knows of. Unlike <see cref="ClusterState.LastPrimaryTimeline"/>,
    /// it outlasts a rollback of the DCS. It is saved and published as <c>cluster_timeline</c>.
    /// </summary>
    public Timeline RememberedTimeline { get; init; }

    /// <summary>
    /// The last version of <c>/config</c> that had <c>standby_cluster</c>; absent if the cluster has never been a
    /// standby cluster, or has been promoted since.
    /// </summary>
    public DcsVersion StandbyConfigVersion { get; init; }

    /// <summary>
    /// Whether <c>standby_cluster</c> has disappeared in a rollback of the DCS, so that the source cluster may still be
    /// accepting writes.
    /// </summary>
    public bool HasLostStandbyConfig { get; init; }

    /// <summary>The DCS's high-water mark, as last seen. It is not updated from a DCS that was rolled back.</summary>
    public DcsMark Dcs { get; init; }

    /// <summary>
    /// The content of the <c>/sync</c> key as last seen, without the key's version. It is not updated from a DCS that
    /// was rolled back.
    /// </summary>
    public SyncState Sync { get; init; } = SyncState.Off;

    /// <summary>
    /// Whether the DCS, as last seen, allowed a standby in <see cref="Sync"/> to take the lock from this node early.
    /// </summary>
    public bool AllowsTakeover { get; init; }

    /// <summary>
    /// The member that this replica streamed from under the last leader; null if this node was that leader. In failsafe
    /// mode or a pause, a replica that is started while the DCS shows no leader streams from this member again.
    /// </summary>
    public Upstream? Upstream { get; init; }

    /// <summary>The members that this node has seen. An absent one may be the primary under another DCS.</summary>
    public ImmutableList<KnownMember> KnownMembers { get; init; } = [];

    /// <summary>
    /// The slots that the agent manages: those of the members and of <c>slots</c>, and former ones that still exist.
    /// </summary>
    public ImmutableList<PermanentSlot> OwnSlots { get; init; } = [];
}
