using HaAgent.Core.Node;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Slots;

/// <summary>Warns if a slot retains so much WAL that the disk may fill up, which would stop PostgreSQL.</summary>
internal sealed class SlotSpaceMonitor(IServerSlots postgres, LoopServices loop)
{
    /// <summary>
    /// A slot is published as oversized only if it retains more WAL than this, the default size of one WAL segment. A
    /// slot that retains less is not the cause of a full disk.
    /// </summary>
    private const ulong MinReportedBytes = 16 << 20;

    private const string Activity = "the check of free disk space";

    private bool _isChecking;
    private readonly SlotSpaceWarning _warning = new();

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
            var isForLeader = IsForLeader(view, largest.Name);
            loop.Background.RunWithFaultBarrier(Activity, () =>
                CheckFreeSpaceAsync(largest.Name, retained, isForLeader)
            );
        }
        else
        {
            PublishOversizedSlot(oversizedSlot: null);
        }
    }

    /// <summary>Returns the slot that retains the most WAL; null if no slot retains any.</summary>
    public static SlotReading? FindLargest(SqlReading.Answered sql) =>
        sql.Slots.Where(slot => slot.Restart.IsKnown && slot.Restart < sql.Position).MinBy(slot => slot.Restart.Value);

    /// <summary>Returns whether this replica keeps the slot for the leader, so that it has no consumer.</summary>
    public static bool IsForLeader(NodeView view, string slot) =>
        view.HasOtherLeader() && view.LeaderName().ToSlotName() == slot;

    private async Task CheckFreeSpaceAsync(string slot, ulong retained, bool isForLeader)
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
        PublishOversizedSlot(retained > Math.Max((ulong)limit, MinReportedBytes) ? slot : null);
        if (!_warning.IsDue(slot, retained, (ulong)bytes))
        {
            return;
        }

        var mebibyte = ByteCount.FromMebibytes(1).Value;
        if (isForLeader)
        {
            SlotLog.LeaderSlotRetainsTooMuchWal(loop.Logger, slot, (long)retained / mebibyte, bytes / mebibyte);
        }
        else
        {
            SlotLog.RetainsTooMuchWal(loop.Logger, slot, (long)retained / mebibyte, bytes / mebibyte);
        }
    }

    private void PublishOversizedSlot(string? oversizedSlot)
    {
        if (oversizedSlot != loop.Node.State.Housekeeping.OversizedSlot)
        {
            loop.Node.ApplyAndWake(new SlotsMeasured(oversizedSlot));
        }
    }
}

/// <summary>
/// Decides when to warn about a slot. The first warning is due when the slot retains more WAL than there is free space.
/// Another is due each time the retained WAL doubles.
/// </summary>
internal sealed class SlotSpaceWarning
{
    private string _slot = "";
    private ulong _retainedAtLastWarning;

    /// <summary>Returns whether to log a warning now. If so, records the warning as logged.</summary>
    /// <param name="retained">The bytes of WAL that the slot retains.</param>
    /// <param name="free">The free bytes on the disk that holds the WAL.</param>
    public bool IsDue(string slot, ulong retained, ulong free)
    {
        if (slot != _slot || retained < _retainedAtLastWarning / 2)
        {
            // Start over, because this is another slot or the consumer has caught up.
            (_slot, _retainedAtLastWarning) = (slot, 0);
        }

        if (retained <= free || retained < _retainedAtLastWarning * 2)
        {
            return false;
        }

        _retainedAtLastWarning = retained;
        return true;
    }
}
