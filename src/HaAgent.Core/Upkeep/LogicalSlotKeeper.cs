using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Makes the operator's logical slots on the primary. On a replica it moves the copies, and finds out which are missing, and which a subscriber could use after a
/// promotion. Beside the other upkeep, for PostgreSQL may take minutes for it. And it warns of any slot that fills the disk.
/// </summary>
internal sealed class LogicalSlotKeeper(IPostgresServer postgres, LiveNode node, Background background, ILogger logger)
{
    private readonly SlotSafety _safety = new();
    private readonly SlotSpace _space = new(postgres, node, background, logger);
    private bool _isBusy;
    private string _complaint = "";
    private string _taken = "";

    /// <summary>Once with each tick, unless the last change is still under way.</summary>
    public void Start(NodeView v)
    {
        _space.Start(v);
        if (!v.IsTick || _isBusy || !SlotsDuty.MayChange(v) || v.Sql() is not { } sql || v.Postgres.Process is not ServerProcess.Running { Pid: var pid })
        {
            return;
        }

        if (v.Cluster is not { } cluster || FailsafeView.GoesByMembers(v))
        {
            Work(v, [], sql.InRecovery ? Advances(sql, v.Settings.PermanentSlots, v.State.Failsafe.Passed) : [], leader: null);
            return;
        }

        TellOfTakenNames(v, cluster);
        ImmutableArray<PermanentSlot> wanted = [.. WantedSlots.Logical(v, sql, cluster)];
        if (!sql.InRecovery)
        {
            if (_safety.Promoted() is { Length: > 0 } unsafeSlots)
            {
                SlotLog.MaybeUnsafe(logger, unsafeSlots);
            }
        }
        else
        {
            _safety.Looked(pid, sql.Slots.Where(slot => wanted.Any(slot.Is)));
        }

        var changes = Changes(v, sql, cluster);
        var leader = sql.InRecovery && v.LeaderIsRunningPrimary() && (_safety.IsOpen || WantedSlots.Missing(v).Any()) ? v.LeaderUpstream() : null;
        Work(v, wanted, changes, leader);
    }

    /// <summary>What is missing on the primary, and what has fallen behind elsewhere.</summary>
    public static ImmutableArray<SlotChange> Changes(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        if (!sql.InRecovery)
        {
            return v.HasKey()
                ? [.. WantedSlots.Logical(v, sql, cluster).Where(wanted => !sql.Slots.Any(slot => slot.Name == wanted.Name))
                    .Select(wanted => new SlotChange.CreateLogical(wanted.Name, wanted.Database!, wanted.Plugin!))] // of a logical one
                : [];
        }

        return v.LeaderIsAnother() ? Advances(sql, [.. WantedSlots.Logical(v, sql, cluster)], cluster.Status.Slots) : [];
    }

    /// <summary>Copies follow the leader's slots.</summary>
    /// <remarks>Never beyond what is replayed here: a subscriber would not get what comes before the slot's position.</remarks>
    private static ImmutableArray<SlotChange> Advances(SqlReading.Answered sql, ImmutableArray<PermanentSlot> wanted, ImmutableDictionary<string, Lsn> told) =>
    [
        .. from slot in sql.Slots
           where slot is { IsPhysical: false, Active: false, IsLost: false, IsFailover: false } && wanted.Any(slot.Is)
           let to = SlotPositions.Here(sql, told.GetValueOrDefault(slot.Name))
           where to > slot.ConfirmedFlush
           select new SlotChange.AdvanceLogical(slot.Name, slot.Database!, to), // logical ones have a database
    ];

    private void Work(NodeView v, ImmutableArray<PermanentSlot> wanted, ImmutableArray<SlotChange> changes, Upstream? leader)
    {
        if (!changes.IsEmpty || leader is not null)
        {
            _isBusy = true;
            background.Run(WorkAsync(v, wanted, changes, leader));
        }
        else
        {
            Report(refused: []);
        }
    }

    private async Task WorkAsync(NodeView v, ImmutableArray<PermanentSlot> wanted, ImmutableArray<SlotChange> changes, Upstream? leader)
    {
        var (problems, refused) = (new List<string>(), new List<string>());
        if (!changes.IsEmpty)
        {
            var changed = await postgres.ChangeSlotsAsync(changes, CancellationToken.None);
            problems.Add(changed.Detail);
            refused.AddRange(changes.OfType<SlotChange.CreateLogical>().Where(_ => !changed.Done).Select(slot => slot.Name));
            foreach (var made in changes.OfType<SlotChange.CreateLogical>().Where(made => changed.Done && v.Cluster!.Status.Slots.ContainsKey(made.Name)))
            {
                SlotLog.MadeAnew(logger, made.Name);
            }

            postgres.ProbeSoon();
        }

        if (leader is not null)
        {
            var there = await postgres.AskSlotsAsync(leader, WantedSlots.SlotOnPrimary(v, v.Cluster!)!, wanted, CancellationToken.None); // or none would be wanted
            problems.Add(there.Detail);
            problems.AddRange(there.Slots.Where(slot => slot.Objection.Length > 0 && !v.Sql()!.Slots.Any(copy => copy.Name == slot.Name)).Select(slot => $"{slot.Name} cannot be copied: {slot.Objection}"));
            refused.AddRange(there.Detail.Length > 0 ? WantedSlots.Missing(v).Select(slot => slot.Name) : there.Slots.Where(slot => slot.Objection.Length > 0).Select(slot => slot.Name));
            node.Report(new SlotsCompared([.. there.Slots.Where(slot => slot.Objection.Length == 0).Select(slot => slot.Name)]));
            foreach (var name in _safety.Compared(there, v.Sql()!.Slots)) // looked at before, here and above
            {
                SlotLog.IsSafe(logger, name);
            }
        }

        Report(refused);
        _isBusy = false;
        Complain(string.Join("; ", problems.Where(problem => problem.Length > 0)));
    }

    private void Report(List<string> refused)
    {
        if (!refused.SequenceEqual(node.State.UpkeepDone.SlotsRefused))
        {
            node.Report(new SlotsRefused([.. refused]));
        }
    }

    /// <summary>What is wrong may stay so for days: it is told once.</summary>
    private void Complain(string problems)
    {
        if (problems != _complaint && problems.Length > 0)
        {
            SlotLog.NotAsWanted(logger, problems);
        }

        _complaint = problems;
    }

    private void TellOfTakenNames(NodeView v, ClusterState cluster)
    {
        var taken = string.Join(", ", WantedSlots.NamedLikeMembers(v, cluster));
        if (taken != _taken && taken.Length > 0)
        {
            SlotLog.NameIsTaken(logger, taken);
        }

        _taken = taken;
    }
}
