using System.Collections.Immutable;

namespace HaAgent.Core.Node;

/// <summary>
/// Updates the state from each iteration's readings of the DCS and the local server, before the rules are evaluated.
/// </summary>
public sealed partial record NodeState
{
    /// <summary>The steps in their order. Each gets the state, and a view with it, after all earlier steps.</summary>
    internal static readonly ImmutableArray<ReadingStep> ReadingSteps =
    [
        // This step compares the state with the nofailover tag, which was derived from the unchanged state.
        new(
            nameof(TrackCopyableSlots),
            "Record since when this replica has been able to copy a missing logical slot.",
            (state, view) => state.TrackCopyableSlots(view)
        ),
        // No other step may compare new data with what is known of the old data.
        new(
            nameof(TrackGeneration),
            "Start a new node record if a restore or an upgrade has changed the generation of the local data.",
            (state, view) => state.TrackGeneration(view)
        ),
        // The local server.
        new(
            nameof(ApplyDirectoryReading),
            "Count a damaged data directory as a failed repair, and schedule a divergence check for a replaced one.",
            (state, view) => state.ApplyDirectoryReading(view)
        ),
        new(
            nameof(ApplyServerReading),
            "Record whether the server has exited, rejects connections or responds, and in which role.",
            (state, view) => state.ApplyServerReading(view)
        ),
        new(
            nameof(TrackTimeline),
            "Record which timeline the server writes or streams, and schedule a missing checkpoint after a promotion.",
            (state, view) => state.TrackTimeline(view)
        ),
        new(
            nameof(TrackStreamingFailure),
            "Schedule a divergence check if this replica keeps failing to stream from a running primary.",
            (state, view) => state.TrackStreamingFailure(view)
        ),
        new(
            nameof(TrackWalSenders),
            "Record since when each connected standby has been behind this server without advancing.",
            (state, view) => state.TrackWalSenders(view)
        ),
        new(
            nameof(TrackStandbyProgress),
            "In synchronous mode, record which standbys have caught up, and which must not be trusted.",
            (state, view) => state.TrackStandbyProgress(view)
        ),
        new(
            nameof(TrackLeaderOutage),
            "Record that the leader's server has been down, so that this replica is woken to reconnect.",
            (state, view) => state.TrackLeaderOutage(view)
        ),
        new(
            nameof(TrackWalProgress),
            "Record whether WAL arrives; in a standby cluster, check a diverged server again if it does.",
            (state, view) => state.TrackWalProgress(view)
        ),
        new(
            nameof(TrackWriteHealth),
            "Forget the faults of a server that has exited, end a finished step-down, and note a voluntary failover.",
            (state, view) => state.TrackWriteHealth(view)
        ),
        // The settings.
        new(
            nameof(TrackPause),
            "After a pause, discard the members' responses, and check a server that is not writable for divergence.",
            (state, view) => state.TrackPause(view)
        ),
        new(
            nameof(CompleteResume),
            "After a pause, give a primary whose lease is missing or about to expire one attempt to obtain a lease.",
            (state, view) => state.CompleteResume(view)
        ),
        new(
            nameof(TrackRemotePrimary),
            "Schedule a divergence check if the remote primary of a standby cluster has changed.",
            (state, view) => state.TrackRemotePrimary(view)
        ),
        // The DCS. A rollback must be known before anything is concluded from the snapshot.
        new(
            nameof(TrackDcsChanges),
            "Record when the leader, the reserved timeline ID and the failover request last changed.",
            (state, view) => state.TrackDcsChanges(view)
        ),
        new(
            nameof(TrackDcsRollback),
            "Detect a rollback of the DCS and its end, and allow a running leader to reclaim its lock.",
            (state, view) => state.TrackDcsRollback(view)
        ),
        new(
            nameof(TrackLockOrigin),
            "Record that this node has served as the leader under its lock, or that another member has the lock.",
            (state, view) => state.TrackLockOrigin(view)
        ),
        new(
            nameof(DiscardObsoleteEvidence),
            "Forget the node record at a bootstrap without data, and the last clean shutdown once a server or job runs.",
            (state, view) => state.DiscardObsoleteEvidence(view)
        ),
        new(
            nameof(TrackLostWal),
            "In a synchronous election, record that another member has WAL which this former primary has lost.",
            (state, view) => state.TrackLostWal(view)
        ),
        new(
            nameof(UpdateNodeRecord),
            "Update the node record, and mark the local data as unverified if it was replaced or has lost WAL.",
            (state, view) => state.UpdateNodeRecord(view)
        ),
        new(
            nameof(TrackAbandonedDcs),
            "Record which DCS a recovery from a lost quorum has abandoned, and that the local data predates it.",
            (state, view) => state.TrackAbandonedDcs(view)
        ),
        new(
            nameof(ApplyDcsSnapshot),
            "Record the leader or its loss, update the failsafe state, and check for divergence from a new primary.",
            (state, view) => state.ApplyDcsSnapshot(view)
        ),
        new(
            nameof(RecordFirstInitializeVersion),
            "Record the version of the initialize key that this agent found at its start.",
            (state, view) => state.RecordFirstInitializeVersion(view)
        ),
        new(
            nameof(TrackBootWait),
            "End the wait after a boot if another member uses this etcd, etcd has several voters, or this is a primary.",
            (state, view) => state.TrackBootWait(view)
        ),
        new(
            nameof(TrackMembership),
            "Record since when this node has been registered, and whether all members support short timing.",
            (state, view) => state.TrackMembership(view)
        ),
        // The conclusions from all of the above.
        new(
            nameof(TrackPlannedStop),
            "Record since when a stop of the server has been planned, so that a standby can leave /sync first.",
            (state, view) => state.TrackPlannedStop(view)
        ),
        new(
            nameof(TrackCatchUp),
            "Track a replica that needs WAL from another replica, and try the next source if none arrives.",
            (state, view) => state.TrackCatchUp(view)
        ),
        new(
            nameof(RevokeLostAuthority),
            "Revoke write authority if the lease guard has fired, or if a server that is not writable has lost it.",
            (state, view) => state.RevokeLostAuthority(view)
        ),
        new(
            nameof(TrackPromotion),
            "Record since when a promotion has been pending, and when its recovery last made progress.",
            (state, view) => state.TrackPromotion(view)
        ),
    ];

    private NodeState ApplyReadings(NodeView view) =>
        ReadingSteps.Aggregate(this, (state, step) => step.Method(state, view with { State = state }));
}
