using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>Warns of a slot that keeps so much WAL for its reader that the disk may get full. PostgreSQL would end then.</summary>
internal sealed class SlotSpace(IPostgresServer postgres, LiveNode node, Background background, ILogger logger)
{
    /// <summary>One WAL file of the usual size. A slot that keeps less is not the reason why a disk is full.</summary>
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
            background.RunContained(Activity, () => CompareAsync(worst.Name, kept));
        }
        else
        {
            Report(tooLarge: null);
        }
    }

    /// <summary>The slot that keeps the most; null: none keeps any.</summary>
    public static SlotReading? Worst(SqlReading.Answered sql) =>
        sql.Slots.Where(slot => slot.Restart.IsKnown && slot.Restart < sql.Position).MinBy(slot => slot.Restart.Value);

    private async Task CompareAsync(string slot, ulong kept)
    {
        var free = await background.Faults.EvaluateAsync(
            Activity,
            () => postgres.RoomForWalAsync(CancellationToken.None),
            fallback: null
        );
        _isAsking = false;
        if (free is not { Value: var bytes })
        {
            return;
        }

        var limit = slot == node.State.UpkeepDone.SlotThatFillsDisk ? bytes / 2 : bytes; // so the trouble does not come and go near the limit
        Report(kept > Math.Max((ulong)limit, Harmless) ? slot : null);
        if (_warning.IsDue(slot, kept, (ulong)bytes))
        {
            SlotLog.KeepsMuch(
                logger,
                slot,
                (long)kept / ByteCount.FromMebibytes(1).Value,
                bytes / ByteCount.FromMebibytes(1).Value
            );
        }
    }

    private void Report(string? tooLarge)
    {
        if (tooLarge != node.State.UpkeepDone.SlotThatFillsDisk)
        {
            node.Report(new SlotsMeasured(tooLarge));
        }
    }
}

/// <summary>When is an operator to hear of a slot? In time: when it keeps more than there is room for yet. Then each time when that has doubled.</summary>
internal sealed class SpaceWarning
{
    private string _slot = "";
    private ulong _kept;

    /// <param name="kept">Bytes of WAL that the slot keeps.</param>
    /// <param name="free">Bytes that are free on that disk.</param>
    public bool IsDue(string slot, ulong kept, ulong free)
    {
        if (slot != _slot || kept < _kept / 2)
        {
            (_slot, _kept) = (slot, 0); // another one, or its reader has come back meanwhile
        }

        if (kept <= free || kept < _kept * 2)
        {
            return false;
        }

        _kept = kept;
        return true;
    }
}
