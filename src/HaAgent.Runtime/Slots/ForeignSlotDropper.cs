using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Slots;

/// <summary>Drops the idle slot of another program as a last resort, before the slot stops the server.</summary>
internal sealed class ForeignSlotDropper(IPostgresServer postgres, LoopServices loop)
{
    /// <summary>
    /// About half of the age at which PostgreSQL stops writes. The other half is the time in which VACUUM must freeze
    /// every table.
    /// </summary>
    private const int MaxXminAge = 1_000_000_000;

    private const string Activity = "the check of other programs' slots";

    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CheckpointTimeout = TimeSpan.FromMinutes(30);

    private bool _isBusy;

    public void Start(NodeView view)
    {
        if (!view.IsTick || _isBusy || view.Sql() is not { } sql)
        {
            return;
        }

        if (SlotPlanner.GetExpendableForeignSlots(view).ToList() is [_, ..] slots)
        {
            _isBusy = true;
            loop.Background.Track(RunAsync(sql, slots));
        }
    }

    /// <summary>Returns how the slot endangers the server, as a clause; null if it does not.</summary>
    /// <param name="free">The free space for WAL; null if it is unknown.</param>
    public static string? FindDanger(SqlReading.Answered sql, SlotReading slot, ByteCount? free)
    {
        // PostgreSQL retains neither WAL nor rows for an invalidated slot.
        if (slot.IsLost)
        {
            return null;
        }

        var retained =
            slot.Restart.IsKnown && slot.Restart < sql.Position ? sql.Position.Value - slot.Restart.Value : 0;
        if (free is { Value: var bytes } && SlotSpaceMonitor.IsOversized(retained, bytes))
        {
            return "it retained more WAL than there was free disk space";
        }

        return slot.XminAge > MaxXminAge ? "it threatened a transaction ID wraparound" : null;
    }

    private async Task RunAsync(SqlReading.Answered sql, List<SlotReading> slots)
    {
        await loop.Faults.RunAsync(Activity, () => DropDangerousAsync(sql, slots));
        _isBusy = false;
    }

    private async Task DropDangerousAsync(SqlReading.Answered sql, List<SlotReading> slots)
    {
        var free = await postgres.GetFreeWalSpaceAsync(CancellationToken.None);
        var hasDropped = false;
        foreach (var slot in slots)
        {
            if (FindDanger(sql, slot, free) is { } danger && await IsStillIdleAsync(slot))
            {
                hasDropped |= await DropAsync(slot, danger);
            }
        }

        if (hasDropped)
        {
            // Only a checkpoint removes the WAL, and the disk could be full before the next regular one.
            loop.Background.RunWithFaultBarrier(Activity, () =>
                postgres.CheckpointAsync(CheckpointTimeout, CancellationToken.None)
            );
        }
    }

    /// <summary>Probes again, because the consumer may have caught up since the snapshot.</summary>
    private async Task<bool> IsStillIdleAsync(SlotReading slot)
    {
        var reading = await postgres.ProbeAsync(Instant.Now(loop.Clock) + ProbeTimeout, CancellationToken.None);
        return reading.Sql is SqlReading.Answered sql
            && sql.Slots.Any(current => current with { XminAge = slot.XminAge } == slot);
    }

    private async Task<bool> DropAsync(SlotReading slot, string danger)
    {
        var result = await postgres.ChangeSlotsAsync([new SlotChange.Drop(slot.Name)], CancellationToken.None);
        postgres.RequestProbe();
        if (result.Succeeded)
        {
            SlotLog.ForeignSlotDropped(loop.Logger, slot.Name, slot.Position, danger);
            loop.Node.ApplyAndWake(new ForeignSlotDropped(slot.Name, danger, Instant.Now(loop.Clock)));
        }

        return result.Succeeded;
    }
}
