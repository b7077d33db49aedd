using HaAgent.Core.Model;
using HaAgent.Core.Server;

namespace HaAgent.Simulation.Postgres;

/// <summary>The walsenders and the replication slots of a server.</summary>
internal sealed class WalSenders(ServerRun run)
{
    private readonly List<WalStream> _streams = [];

    public IReadOnlyList<WalStream> Streams => _streams;

    private SimDirectory Directory => run.Server.Directory;

    /// <summary>Notifies all walsenders of new WAL.</summary>
    public void Nudge(bool hurry = false)
    {
        foreach (var stream in _streams)
        {
            stream.Nudge(hurry);
        }
    }

    public bool AllHave(Lsn position) => _streams.TrueForAll(stream => stream.Flushed >= position);

    /// <summary>
    /// Returns true if this server is on a different timeline with the same ID as the standby's and has at least as
    /// much WAL. PostgreSQL would stream that WAL to the standby.
    /// </summary>
    public bool HasTwinOf(SimServer standby, Branch branch, Lsn position)
    {
        var own = Directory.Branch!;
        return Directory.SystemIdentifier == standby.Directory.SystemIdentifier
            && own.Number == branch.Number
            && own.Beginning != branch.Beginning
            && position <= run.SendLimit;
    }

    /// <summary>Returns why a standby at this position cannot stream from this server, or null if it can.</summary>
    public string? Refuses(SimServer standby, Branch branch, Lsn position, string? slotName)
    {
        if (Directory.SystemIdentifier != standby.Directory.SystemIdentifier)
        {
            return "the system identifiers differ";
        }

        if (branch.Number > Directory.Branch!.Number)
        {
            return $"the highest timeline here is behind timeline {branch.Number}";
        }

        if (!Directory.Branch.Includes(branch, position, run.SendLimit))
        {
            return Directory.Branch == branch
                ? $"{position} is ahead of {run.SendLimit}"
                : $"{branch}:{position} is not in this server's history";
        }

        if (slotName is not null)
        {
            if (!Directory.Slots.TryGetValue(slotName, out var slot))
            {
                return $"there is no slot {slotName}";
            }

            if (slot.User is not null)
            {
                return $"slot {slotName} is in use";
            }

            if (slot.IsLost)
            {
                return $"slot {slotName} has lost its WAL";
            }
        }

        return position < Directory.Oldest ? $"the WAL at {position} was removed" : null;
    }

    public void Add(WalStream stream, string? slotName)
    {
        _streams.Add(stream);
        if (slotName is not null)
        {
            stream.Slot = Directory.Slots[slotName];
            stream.Slot.User = stream;
        }
    }

    /// <summary>Removes a walsender that has exited.</summary>
    public void Remove(WalStream stream)
    {
        if (_streams.Remove(stream))
        {
            Release(stream);
            run.Commits.CheckWaiting(); // Another standby may now be the synchronous one.
            run.Stop.CheckSenders();
        }
    }

    public void EndAll()
    {
        var streams = _streams.ToArray();
        _streams.Clear();
        foreach (var stream in streams)
        {
            Release(stream);
            stream.SenderEnded();
        }
    }

    public void NoteFlushed(WalStream stream)
    {
        if (stream.Slot is { IsLost: false } slot && stream.Flushed > slot.Restart)
        {
            slot.Restart = stream.Flushed;
        }

        run.Commits.CheckWaiting();
        run.Stop.CheckSenders();
    }

    /// <summary>
    /// Recycles the WAL that neither <c>wal_keep_size</c> nor a slot retains. Called after a checkpoint.
    /// </summary>
    public void Recycle(Lsn redo)
    {
        var history = run.Server.History;
        var keep = redo.Value > history.WalKeep ? redo.Value - history.WalKeep : 0;
        foreach (var slot in Directory.Slots.Values)
        {
            if (slot.IsLost || !slot.Restart.IsKnown)
            {
                continue;
            }

            if (redo.Value > slot.Restart.Value && redo.Value - slot.Restart.Value > history.MaxSlotWalKeep)
            {
                slot.IsLost = true;
                slot.Restart = Lsn.Unknown;
                run.Server.World.Count("slot lost");
                run.Server.Write($"slot {slot.Name} has lost its WAL");
                if (slot.User is { } user)
                {
                    user.EndBySender();
                }
            }
            else
            {
                keep = Math.Min(keep, slot.Restart.Value);
            }
        }

        Directory.Oldest = Lsn.Max(Directory.Oldest, new(keep));
    }

    /// <returns>An error message, or null on success.</returns>
    public string? Change(SlotChange change)
    {
        Directory.Slots.TryGetValue(change.Name, out var slot);
        switch (change)
        {
            case SlotChange.CreatePhysical when slot is null:
                Directory.Slots.Add(
                    change.Name,
                    new(change.Name) { Restart = Lsn.Max(Directory.Checkpoint!.Redo, Directory.Oldest) }
                );
                return null;
            case SlotChange.CreateLogical when run.IsInRecovery:
                return "55000: logical decoding cannot be used while in recovery";
            case SlotChange.CreateLogical create when slot is null:
                Directory.Slots.Add(
                    create.Name,
                    new(create.Name, create.Database, create.Plugin)
                    {
                        Restart = run.SendLimit,
                        Confirmed = run.SendLimit,
                    }
                );
                run.Server.History.LogicalSlots++;
                return null;
            case SlotChange.Drop when slot?.User is not null:
                return "55006: the slot is active";
            case SlotChange.Drop:
                Directory.Slots.Remove(change.Name);
                return null;
            case SlotChange.Advance or SlotChange.AdvanceLogical when slot is null:
                return "42704: there is no such slot";
            case SlotChange.Advance or SlotChange.AdvanceLogical when slot.User is not null:
                return "55006: the slot is active";
            case SlotChange.Advance or SlotChange.AdvanceLogical when slot.IsLost:
                return "55000: the slot is invalidated";
            case SlotChange.Advance advance when advance.To < slot.Restart:
                return $"22023: the minimum position is {slot.Restart}";
            case SlotChange.Advance advance:
                var limit = run.IsInRecovery ? run.Replayed : run.SendLimit;
                slot.Restart = advance.To < limit ? advance.To : limit;
                return null;
            case SlotChange.AdvanceLogical advance when advance.To < slot.Confirmed:
                return $"22023: the minimum position is {slot.Confirmed}";
            case SlotChange.AdvanceLogical advance:
                slot.Confirmed = slot.Restart =
                    advance.To < run.Replayed || !run.IsInRecovery ? advance.To : run.Replayed;
                return null;
            default:
                return null; // The slot to create already exists.
        }
    }

    private static void Release(WalStream stream)
    {
        if (stream.Slot is { } slot && slot.User == stream)
        {
            slot.User = null;
        }
    }
}
