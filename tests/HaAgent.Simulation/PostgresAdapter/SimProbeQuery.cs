using System.Collections.Immutable;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.PostgresAdapter;

/// <summary>Builds the result of the agent's status query from the state of a simulated server.</summary>
internal static class SimProbeQuery
{
    private const int MinorVersion = 4;

    /// <summary>The date that the servers report for the start of the simulation.</summary>
    public static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Returns <c>server_version_num</c>.</summary>
    public static int GetVersionNumber(SimPostgresEnvironment environment) =>
        (environment.MajorVersion * 10_000) + MinorVersion;

    public static SqlReading.Answered Read(SimServerInstance instance, Instant queriedAt)
    {
        var directory = instance.Server.Directory;
        var receiver = instance.Receiver;
        var branch = directory.Branch!;
        var controlFileTimeline = directory.Checkpoint!.Branch.TimelineId;
        var hasArchive = instance.Server.Environment.Archive is not null;
        return new()
        {
            QueriedAt = queriedAt,
            InRecovery = instance.IsInRecovery,
            Timeline = instance.IsInRecovery
                ? GetStandbyTimeline(directory, receiver, instance.Replayed, controlFileTimeline)
                : branch.TimelineId,
            Flushed = instance.IsInRecovery ? Lsn.Min(receiver.Received, directory.Flushed) : directory.Flushed,
            NextRecord = instance.IsInRecovery ? receiver.ReadNextRecord() : null,
            Received = instance.IsInRecovery ? receiver.Received : Lsn.Unknown,
            Replayed = instance.IsInRecovery ? instance.Replayed : Lsn.Unknown,
            LatestEnd = instance.IsInRecovery && receiver.IsStreaming ? receiver.LatestEnd : Lsn.Unknown,
            ReplayedAt = receiver.LastReplayedAt is { } at ? Epoch + at : null,
            ReplayPaused = instance.IsInRecovery && receiver.IsPaused,
            IsReplayingLocalWal = instance.IsInRecovery && !instance.Startup.HasReplayedLocalWal,
            ReplicationState = GetReplicationState(instance, hasArchive),
            RestoreCommand = hasArchive ? "cp /archive/%f %p" : null,
            PostmasterStartTime = Epoch + instance.StartedAt,
            SynchronousStandbyNames = instance.SyncRep.Names,
            IsCheckpointerIdle = instance.SyncRep.Names.Length > 0 && instance.SyncRep.IsCheckpointerIdle,
            HasWaitingCommits = instance.Transactions.HasWaitingCommits,
            MeetsRewindRequirements = true,
            WalSenders = ReadWalSenders(instance),
            Slots = ReadSlots(directory),
        };
    }

    private static ReplicationState GetReplicationState(SimServerInstance instance, bool hasArchive)
    {
        if (!instance.IsInRecovery)
        {
            return ReplicationState.None;
        }

        if (instance.Receiver.IsStreaming)
        {
            return ReplicationState.Streaming;
        }

        return hasArchive ? ReplicationState.InArchiveRecovery : ReplicationState.None;
    }

    private static Timeline GetStandbyTimeline(
        SimDirectory directory,
        SimWalReceiver receiver,
        Lsn replayed,
        Timeline controlFileTimeline
    )
    {
        if (receiver.Timeline is { IsKnown: true } received)
        {
            return received;
        }

        // Without a walreceiver, the real agent obtains the timeline with IDENTIFY_SYSTEM.
        var replayTimeline = replayed.IsKnown ? directory.Branch!.FindBranchAt(replayed).TimelineId : Timeline.Unknown;
        var minimum = directory.MinimumRecoveryEnd?.Branch.TimelineId ?? Timeline.Unknown;
        return new[] { replayTimeline, minimum, controlFileTimeline }.Max();
    }

    private static ImmutableArray<WalSender> ReadWalSenders(SimServerInstance instance)
    {
        if (instance.Senders.Streams.Count == 0)
        {
            return [];
        }

        var senders = ImmutableArray.CreateBuilder<WalSender>(instance.Senders.Streams.Count);
        var sync = instance.SyncRep.Standbys;
        foreach (var stream in instance.Senders.Streams)
        {
            senders.Add(
                new(
                    stream.Pid,
                    "replicator",
                    stream.Name,
                    stream.ClientAddress,
                    stream.IsStreaming ? WalSenderState.Streaming : WalSenderState.Catchup,
                    sync.GetSyncState(instance.Senders.Streams, stream),
                    stream.Priority,
                    stream.Flushed
                )
                {
                    Written = stream.Flushed,
                    Replayed = stream.Replayed,
                    Slot = stream.Slot?.Name,
                    IsPhysical = true,
                }
            );
        }

        return senders.MoveToImmutable();
    }

    private static ImmutableArray<SlotReading> ReadSlots(SimDirectory directory)
    {
        if (directory.Slots.Count == 0)
        {
            return [];
        }

        var slots = ImmutableArray.CreateBuilder<SlotReading>(directory.Slots.Count);
        foreach (var slot in directory.Slots.Values)
        {
            slots.Add(
                new(
                    slot.Name,
                    slot.IsPhysical,
                    slot.ActiveStream is not null,
                    slot.Restart,
                    slot.Confirmed,
                    HasXmin: false,
                    slot.Database,
                    slot.Plugin,
                    slot.IsLost
                )
                {
                    CatalogXmin = slot.IsPhysical ? null : 1,
                }
            );
        }

        return slots.MoveToImmutable();
    }
}
