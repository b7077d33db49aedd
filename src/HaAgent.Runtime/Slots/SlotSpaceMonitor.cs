using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Slots;

/// <summary>Finds a slot that retains so much WAL that the disk may fill up, which would stop PostgreSQL.</summary>
internal sealed class SlotSpaceMonitor(IServerSlots postgres, LoopServices loop)
{
    /// <summary>
    /// A slot is published as oversized only if it retains more WAL than this, the default size of one WAL segment. A
    /// slot that retains less is not the cause of a full disk.
    /// </summary>
    private const ulong MinReportedBytes = 16 << 20;

    private const string Activity = "the check of free disk space";

    private bool _isChecking;

    public void Start(NodeView view)
    {
        if (!view.IsTick || _isChecking || view.Sql() is not { } sql)
        {
            return;
        }

        if (FindLargest(sql) is { } largest)
        {
            _isChecking = true;
            var retained = sql.Position.Value - largest.Restart.Value;
            loop.Background.RunWithFaultBarrier(Activity, () => CheckFreeSpaceAsync(largest.Name, retained));
        }
        else
        {
            PublishOversizedSlot(oversizedSlot: null);
        }
    }

    /// <summary>Returns the slot that retains the most WAL; null if no slot retains any.</summary>
    public static SlotReading? FindLargest(SqlReading.Answered sql) =>
        sql.Slots.Where(slot => slot.Restart.IsKnown && slot.Restart < sql.Position).MinBy(slot => slot.Restart.Value);

    /// <summary>Returns whether a slot retains more WAL than there is free space. Both values are in bytes.</summary>
    public static bool IsOversized(ulong retained, long free) => retained > Math.Max((ulong)free, MinReportedBytes);

    private async Task CheckFreeSpaceAsync(string slot, ulong retained)
    {
        var free = await loop.Faults.EvaluateAsync(
            Activity,
            () => postgres.GetFreeWalSpaceAsync(CancellationToken.None),
            fallback: null
        );
        _isChecking = false;
        if (free is not { Value: var bytes })
        {
            return;
        }

        // Halve the limit for a slot that is already published as oversized, so that the result does not flap.
        var limit = slot == loop.Node.State.Housekeeping.OversizedSlot ? bytes / 2 : bytes;
        PublishOversizedSlot(IsOversized(retained, limit) ? slot : null);
    }

    private void PublishOversizedSlot(string? oversizedSlot)
    {
        if (oversizedSlot != loop.Node.State.Housekeeping.OversizedSlot)
        {
            loop.Node.ApplyAndWake(new SlotsMeasured(oversizedSlot));
        }
    }
}
