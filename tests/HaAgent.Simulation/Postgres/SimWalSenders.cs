using System.Diagnostics;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>The walsenders and the replication slots of a server.</summary>
internal sealed class SimWalSenders(SimServerInstance instance)
{
    private readonly List<SimReplicationStream> _streams = [];

    public IReadOnlyList<SimReplicationStream> Streams => _streams;

    private SimDirectory Directory => instance.Server.Directory;

    /// <summary>The LSN beyond which no slot can be advanced.</summary>
    private Lsn AdvanceLimit => instance.IsInRecovery ? instance.Replayed : instance.SendLimit;

    /// <summary>Notifies all walsenders of new WAL.</summary>
    public void WakeUp(bool isUrgent = false)
    {
        foreach (var stream in _streams)
        {
            stream.WakeUp(isUrgent);
        }
    }

    public bool HaveAllFlushed(Lsn position) => _streams.TrueForAll(stream => stream.Flushed >= position);

    /// <summary>
    /// Returns true if this server's timeline differs from the standby's but has the same ID, and this server has at
    /// least as much WAL. PostgreSQL does not detect the mismatch and streams that WAL to the standby.
    /// </summary>
    public bool HasDuplicateTimeline(SimPostgresServer standby, WalBranch branch, Lsn position)
    {
        var localBranch = Directory.Branch!;
        return Directory.SystemIdentifier == standby.Directory.SystemIdentifier
            && localBranch.TimelineId == branch.TimelineId
            && localBranch.TimelineStart != branch.TimelineStart
            && position <= instance.SendLimit;
    }

    /// <summary>Returns why a standby at this position cannot stream from this server, or null if it can.</summary>
    public string? FindRefusalReason(SimPostgresServer standby, WalBranch branch, Lsn position, string? slotName)
    {
        if (Directory.SystemIdentifier != standby.Directory.SystemIdentifier)
        {
            return "the system identifiers differ";
        }

        if (branch.TimelineId > Directory.Branch!.TimelineId)
        {
            return $"the highest timeline here is behind timeline {branch.TimelineId}";
        }

        if (!Directory.Branch.Includes(branch, position, instance.SendLimit))
        {
            return Directory.Branch == branch
                ? $"{position} is ahead of {instance.SendLimit}"
                : $"{branch}:{position} is not in this server's history";
        }

        if (slotName is not null)
        {
            if (!Directory.Slots.TryGetValue(slotName, out var slot))
            {
                return $"there is no slot {slotName}";
            }

            if (slot.ActiveStream is not null)
            {
                return $"slot {slotName} is in use";
            }

            if (slot.IsLost)
            {
                return $"slot {slotName} has lost its WAL";
            }
        }

        return position < Directory.OldestLsn ? $"the WAL at {position} was removed" : null;
    }

    public void Add(SimReplicationStream stream, string? slotName)
    {
        _streams.Add(stream);
        if (slotName is not null)
        {
            stream.Slot = Directory.Slots[slotName];
            stream.Slot.ActiveStream = stream;
        }
    }

    /// <summary>Removes a walsender that has exited.</summary>
    public void Remove(SimReplicationStream stream)
    {
        if (_streams.Remove(stream))
        {
            ReleaseSlot(stream);
            instance.Transactions.ReleaseConfirmedCommits(); // Another standby may now be the synchronous one.
            instance.Shutdown.ExitIfSendersAreDone();
        }
    }

    public void TerminateAll()
    {
        var streams = _streams.ToArray();
        _streams.Clear();
        foreach (var stream in streams)
        {
            ReleaseSlot(stream);
            stream.OnSenderExited();
        }
    }

    public void OnStandbyFlushed(SimReplicationStream stream)
    {
        if (stream.Slot is { IsLost: false } slot && stream.Flushed > slot.Restart)
        {
            slot.Restart = stream.Flushed;
        }

        instance.Transactions.ReleaseConfirmedCommits();
        instance.Shutdown.ExitIfSendersAreDone();
    }

    /// <summary>
    /// Recycles the WAL that neither <c>wal_keep_size</c> nor a slot retains. Called after a checkpoint.
    /// </summary>
    public void Recycle(Lsn redo)
    {
        var environment = instance.Server.Environment;
        var oldestKept = redo.Value > environment.WalKeepSize ? redo.Value - environment.WalKeepSize : 0;
        foreach (var slot in Directory.Slots.Values)
        {
            if (slot.IsLost || !slot.Restart.IsKnown)
            {
                continue;
            }

            if (redo.Value > slot.Restart.Value && redo.Value - slot.Restart.Value > environment.MaxSlotWalKeepSize)
            {
                slot.IsLost = true;
                slot.Restart = Lsn.Unknown;
                instance.Server.World.Count("slot lost");
                instance.Server.Log($"slot {slot.Name} has lost its WAL");
                if (slot.ActiveStream is { } user)
                {
                    user.TerminateSender();
                }
            }
            else
            {
                oldestKept = Math.Min(oldestKept, slot.Restart.Value);
            }
        }

        Directory.OldestLsn = Lsn.Max(Directory.OldestLsn, new(oldestKept));
    }

    /// <summary>Writes the positions of the slots to disk, which only a checkpoint or a restartpoint does.</summary>
    public void SaveSlots()
    {
        foreach (var slot in Directory.Slots.Values)
        {
            slot.SavedRestart = slot.Restart;
        }
    }

    /// <summary>Resets the physical slots to their positions on disk. Called at the start of recovery.</summary>
    public void RestoreSlots()
    {
        foreach (var slot in Directory.Slots.Values.Where(slot => slot.IsPhysical && !slot.IsLost))
        {
            slot.Restart = slot.SavedRestart;
        }
    }

    /// <summary>Creates, drops or advances a replication slot.</summary>
    public ErrorMessage? ApplySlotChange(SlotChange change)
    {
        Directory.Slots.TryGetValue(change.Name, out var slot);
        switch (change)
        {
            case SlotChange.CreatePhysical when slot is null:
                var restart = Lsn.Max(Directory.Checkpoint!.Redo, Directory.OldestLsn);
                Directory.Slots.Add(change.Name, new(change.Name) { Restart = restart, SavedRestart = restart });
                return null;
            case SlotChange.CreateLogical when instance.IsInRecovery:
                return "55000: logical decoding cannot be used while in recovery";
            case SlotChange.CreateLogical create when slot is null:
                Directory.Slots.Add(
                    create.Name,
                    new(create.Name, create.Database, create.Plugin)
                    {
                        Restart = instance.SendLimit,
                        Confirmed = instance.SendLimit,
                    }
                );
                instance.Server.Environment.LogicalSlotsCreated++;
                return null;
            case SlotChange.Drop when slot?.ActiveStream is not null:
                return "55006: the slot is active";
            case SlotChange.Drop:
                Directory.Slots.Remove(change.Name);
                return null;
            case SlotChange.AdvanceLogical when slot is null:
                return null; // The agent's statement selects the slot by name, and finds no row.
            case SlotChange.Advance when slot is null:
                return "42704: there is no such slot";
            case SlotChange.Advance or SlotChange.AdvanceLogical when slot.ActiveStream is not null:
                return "55006: the slot is active";
            case SlotChange.Advance or SlotChange.AdvanceLogical when slot.IsLost:
                return "55000: the slot is invalidated";
            case SlotChange.Advance advance when advance.To < slot.Restart:
                return $"22023: the minimum position is {slot.Restart}";
            case SlotChange.Advance advance:
                slot.Restart = Lsn.Min(advance.To, AdvanceLimit);
                return null;
            case SlotChange.AdvanceLogical advance when advance.To < slot.Confirmed:
                return null; // The agent's statement never moves the slot backward.
            case SlotChange.AdvanceLogical advance:
                slot.Confirmed = slot.Restart = Lsn.Min(advance.To, AdvanceLimit);
                return null;
            case SlotChange.CreatePhysical or SlotChange.CreateLogical:
                return null; // The slot already exists.
            default:
                throw new UnreachableException();
        }
    }

    private static void ReleaseSlot(SimReplicationStream stream)
    {
        if (stream.Slot is { } slot && slot.ActiveStream == stream)
        {
            slot.ActiveStream = null;
        }
    }
}
