using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>Builds the result of the agent's status query from the state of a simulated server.</summary>
internal static class ServerAnswer
{
    private static readonly DateTimeOffset Epoch = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public static int Version(SimHistory history) => (history.MajorVersion * 10_000) + 4;

    public static SqlReading.Answered Read(ServerRun run, Instant askedAt)
    {
        var directory = run.Server.Directory;
        var receiver = run.Receiver;
        var branch = directory.Branch!;
        var ofControlFile = directory.Checkpoint!.Branch.Number;
        var archive = run.Server.History.Archive is not null;
        return new()
        {
            AskedAt = askedAt,
            InRecovery = run.IsInRecovery,
            Timeline = run.IsInRecovery ? OfStandby(directory, receiver, run.Replayed, ofControlFile) : branch.Number,
            Flushed = run.IsInRecovery ? Lsn.Unknown : directory.Flushed,
            Received = run.IsInRecovery ? receiver.Received : Lsn.Unknown,
            Replayed = run.IsInRecovery ? run.Replayed : Lsn.Unknown,
            LatestEnd = run.IsInRecovery && receiver.IsStreaming ? receiver.LatestEnd : Lsn.Unknown,
            ReplayedAt = receiver.LastReplayedAt is { } at ? Epoch + at : null,
            ReplayPaused = run.IsInRecovery && receiver.IsPaused,
            ReplaysOwnWal = run.IsInRecovery && !run.Recovery.HasReplayedLocalWal,
            ReplicationState = GetReplicationState(run, archive),
            RestoreCommand = archive ? "cp /archive/%f %p" : null,
            PostmasterStartTime = Epoch + run.StartedAt,
            CheckpointOnCurrentTimeline = !run.IsInRecovery && ofControlFile == branch.Number,
            SynchronousStandbyNames = run.Rule.Names,
            CheckpointerWaits = run.Rule.Names.Length > 0 && run.Rule.CheckpointerWaits,
            WalSenders = Senders(run),
            Slots = Slots(directory),
        };
    }

    private static string? GetReplicationState(ServerRun run, bool archive)
    {
        if (!run.IsInRecovery)
        {
            return null;
        }

        if (run.Receiver.IsStreaming)
        {
            return "streaming";
        }

        return archive ? "in archive recovery" : null;
    }

    private static Timeline OfStandby(
        SimDirectory directory,
        WalReceiver receiver,
        Lsn replayed,
        Timeline ofControlFile
    )
    {
        if (receiver.Timeline is { IsKnown: true } received)
        {
            return received;
        }

        // Without a walreceiver, the real agent obtains the timeline with IDENTIFY_SYSTEM.
        var replays = replayed.IsKnown ? directory.Branch!.Owner(replayed).Number : Timeline.Unknown;
        var minimum = directory.MinimumRecoveryEnd?.Branch.Number ?? Timeline.Unknown;
        return new[] { replays, minimum, ofControlFile }.Max();
    }

    private static ImmutableArray<WalSender> Senders(ServerRun run)
    {
        if (run.Senders.Streams.Count == 0)
        {
            return [];
        }

        var senders = ImmutableArray.CreateBuilder<WalSender>(run.Senders.Streams.Count);
        var sync = run.Rule.Standbys;
        foreach (var stream in run.Senders.Streams)
        {
            senders.Add(
                new(
                    stream.Pid,
                    "replicator",
                    stream.Name,
                    stream.ClientAddress,
                    stream.IsStreaming ? "streaming" : "catchup",
                    sync.State(run.Senders.Streams, stream),
                    stream.Priority,
                    stream.Flushed
                )
                {
                    Written = stream.Flushed,
                    Replayed = stream.Replayed,
                    Slot = stream.Slot?.Name,
                }
            );
        }

        return senders.MoveToImmutable();
    }

    private static ImmutableArray<SlotReading> Slots(SimDirectory directory)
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
                    slot.User is not null,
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
