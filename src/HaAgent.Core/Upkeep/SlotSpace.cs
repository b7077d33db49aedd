using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>Warns if a slot retains so much WAL that the disk may fill up, which would stop PostgreSQL.</summary>
internal sealed class SlotSpace(IPostgresServer postgres, LoopServices loop)
{
    /// <summary>The default size of a WAL segment. A slot that retains less is not the cause of a full disk.</summary>
    private const ulong Harmless = 16 << 20;

    private const string Activity = "the check of free disk space";

    private bool _isAsking;
    private readonly SpaceWarning _warning = new();

    public void Start(NodeView v)
    {
        if (!v.IsTick || _isAsking || v.Sql() is not { } sql)
        {
            return;
        }

        if (Worst(sql) is { } worst)
        {
            _isAsking = true;
            var kept = sql.Position.Value - worst.Restart.Value;
            loop.Background.RunContained(Activity, () => CompareAsync(worst.Name, kept));
        }
        else
        {
            Report(tooLarge: null);
        }
    }

    /// <summary>Returns the slot that retains the most WAL; null if no slot retains any.</summary>
    public static SlotReading? Worst(SqlReading.Answered sql) =>
        sql.Slots.Where(slot => slot.Restart.IsKnown && slot.Restart < sql.Position).MinBy(slot => slot.Restart.Value);

    private async Task CompareAsync(string slot, ulong kept)
    {
        var free = await loop.Faults.EvaluateAsync(
            Activity,
            () => postgres.RoomForWalAsync(CancellationToken.None),
            fallback: null
        );
        _isAsking = false;
        if (free is not { Value: var bytes })
        {
            return;
        }

        // Use a lower limit for a slot that is already reported, so that the report does not flap.
        var limit = slot == loop.Node.State.UpkeepDone.SlotThatFillsDisk ? bytes / 2 : bytes;
        Report(kept > Math.Max((ulong)limit, Harmless) ? slot : null);
        if (_warning.IsDue(slot, kept, (ulong)bytes))
        {
            SlotLog.KeepsMuch(
                loop.Logger,
                slot,
                (long)kept / ByteCount.FromMebibytes(1).Value,
                bytes / ByteCount.FromMebibytes(1).Value
            );
        }
    }

    private void Report(string? tooLarge)
    {
        if (tooLarge != loop.Node.State.UpkeepDone.SlotThatFillsDisk)
        {
            loop.Node.Report(new SlotsMeasured(tooLarge));
        }
    }
}

/// <summary>
/// Decides when to warn about a slot: first when it retains more WAL than there is free space, and then each time the
/// amount doubles.
/// </summary>
internal sealed class SpaceWarning
{
    private string _slot = "";
    private ulong _kept;

    /// <summary>Whether to log a warning now.</summary>
    /// <param name="kept">The bytes of WAL that the slot retains.</param>
    /// <param name="free">The free bytes on that disk.</param>
    public bool IsDue(string slot, ulong kept, ulong free)
    {
        if (slot != _slot || kept < _kept / 2)
        {
            (_slot, _kept) = (slot, 0); // a different slot, or its consumer has caught up
        }

        if (kept <= free || kept < _kept * 2)
        {
            return false;
        }

        _kept = kept;
        return true;
    }
}
