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
internal sealed class LogicalSlotKeeper(
    IPostgresServer postgres,
    RecreatedSlotReporter recreated,
    LiveNode node,
    Background background,
    ILogger logger
)
{
    private const string Activity = "the maintenance of logical slots";

    private readonly SlotSafety _safety = new();
    private readonly SlotSpace _space = new(postgres, node, background, logger);
    private readonly SortedSet<string> _lackingWal = new(StringComparer.Ordinal);
    private readonly List<string> _failedCopies = [];
    private (int Pid, bool InRecovery, bool FollowsPrimary) _situation;
    private bool _isBusy;
    private string _complaint = "";
    private string _taken = "";

    /// <summary>Runs at each tick and after a start or a role change, unless the last run is still under way.</summary>
    public void Start(NodeView v)
    {
        _space.Start(v);
        recreated.Remind(v);
        if (
            _isBusy
            || !SlotsDuty.MayChange(v)
            || v.Sql() is not { } sql
            || v.Postgres.Process is not ServerProcess.Running { Pid: var pid }
        )
        {
            return;
        }

        var situation = (pid, sql.InRecovery, v.LeaderIsRunningPrimary());
        if (!v.IsTick && situation == _situation)
        {
            return;
        }

        _situation = situation;
        if (v.Cluster is not { } cluster || FailsafeView.GoesByMembers(v))
        {
            Work(
                v,
                [],
                sql.InRecovery ? Advances(sql, v.Settings.PermanentSlots, v.State.Failsafe.Passed) : [],
                leader: null
            );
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
            var copies = sql.Slots.Where(slot => slot is { IsLost: false, IsFailover: false } && wanted.Any(slot.Is));
            _safety.Looked(pid, copies);
        }

        var changes = Changes(v, sql, cluster).AddRange(DropsAfterPromotion(v, sql));
        var leader =
            sql.InRecovery && v.LeaderIsRunningPrimary() && (_safety.IsOpen || WantedSlots.Missing(v).Any())
                ? v.LeaderUpstream()
                : null;
        Work(v, wanted, changes, leader);
    }

    /// <summary>What is missing on the primary, and what has fallen behind elsewhere.</summary>
    public static ImmutableArray<SlotChange> Changes(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        if (!sql.InRecovery)
        {
            return v.HasKey()
                ?
                [
                    .. WantedSlots
                        .Logical(v, sql, cluster)
                        .Where(wanted => !sql.Slots.Any(slot => slot.Name == wanted.Name))
                        .Select(wanted => new SlotChange.CreateLogical(wanted.Name, wanted.Database!, wanted.Plugin!)),
                ] // of a logical one
                : [];
        }

        return v.LeaderIsAnother()
            ? Advances(sql, [.. WantedSlots.Logical(v, sql, cluster)], cluster.Status.Slots)
            : [];
    }

    /// <summary>Copies follow the leader's slots.</summary>
    /// <remarks>Never beyond what is replayed here: a subscriber would not get what comes before the slot's position.</remarks>
    private static ImmutableArray<SlotChange> Advances(
        SqlReading.Answered sql,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableDictionary<string, Lsn> told
    ) =>
        [
            .. from slot in sql.Slots
            where slot is { IsPhysical: false, Active: false, IsLost: false, IsFailover: false } && wanted.Any(slot.Is)
            let to = SlotPositions.Here(sql, told.GetValueOrDefault(slot.Name))
            where to > slot.ConfirmedFlush
            select new SlotChange.AdvanceLogical(slot.Name, slot.Database!, to), // logical ones have a database
        ];

    private void Work(
        NodeView v,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableArray<SlotChange> changes,
        Upstream? leader
    )
    {
        if (!changes.IsEmpty || leader is not null)
        {
            _isBusy = true;
            background.Run(RunAsync(() => WorkAsync(v, wanted, changes, leader)));
        }
        else
        {
            Report(refused: []);
        }
    }

    private async Task RunAsync(Func<Task> work)
    {
        await background.Faults.RunAsync(Activity, work);
        await background.Faults.BackOffAsync(Activity);
        _isBusy = false;
    }

    private async Task WorkAsync(
        NodeView v,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableArray<SlotChange> changes,
        Upstream? leader
    )
    {
        var (problems, refused) = (new List<string>(), new List<string>());
        if (leader is not null)
        {
            var (complete, fetching) = await FetchWalAsync(v, leader, problems);
            await CompareAsync(v, wanted, leader, complete, problems, refused);

            // Advancing a copy without its WAL fails, and the copy would be dropped.
            changes = [.. changes.Where(change => !fetching.Contains(change.Name)), .. Refreshes(v, complete, changes)];
        }

        if (!await recreated.RecordAsync(v, changes))
        {
            problems.Add("the DCS did not confirm the record of the lost slots, so they are not recreated yet");
            changes = [];
        }

        if (!changes.IsEmpty)
        {
            var changed = await postgres.ChangeSlotsAsync(changes, CancellationToken.None);
            problems.Add(changed.Detail);
            refused.AddRange(
                changes.OfType<SlotChange.CreateLogical>().Where(_ => !changed.Done).Select(slot => slot.Name)
            );
            foreach (
                var made in changes
                    .OfType<SlotChange.CreateLogical>()
                    .Where(made => changed.Done && v.Cluster!.Status.Slots.ContainsKey(made.Name))
            )
            {
                SlotLog.MadeAnew(logger, made.Name);
            }

            postgres.ProbeSoon();
        }

        Report(refused);
        Complain(string.Join("; ", problems.Where(problem => problem.Length > 0)));
    }

    /// <returns>The unverified copies that have all their WAL, and the names of those that will get the rest.</returns>
    private async Task<(List<SlotReading> Complete, List<string> Fetching)> FetchWalAsync(
        NodeView v,
        Upstream leader,
        List<string> problems
    )
    {
        var (complete, fetching) = (new List<SlotReading>(), new List<string>());
        _failedCopies.Clear();
        foreach (var copy in v.Sql()!.Slots.Where(slot => _safety.IsUnverified(slot.Name))) // Start has checked it
        {
            var fetch = await postgres.FetchSlotWalAsync(leader, copy.Name, CancellationToken.None);
            if (fetch.Problem.Length > 0)
            {
                problems.Add($"the copy of {copy.Name} is not usable: {fetch.Problem}");
                _failedCopies.Add(copy.Name);
            }

            if (fetch.State == SlotWalState.Complete)
            {
                complete.Add(copy);
                _lackingWal.Remove(copy.Name);
            }
            else if (fetch.State != SlotWalState.Unknown)
            {
                _lackingWal.Add(copy.Name);
            }

            if (fetch.State == SlotWalState.Fetching)
            {
                fetching.Add(copy.Name);
            }
        }

        return (complete, fetching);
    }

    private async Task CompareAsync(
        NodeView v,
        ImmutableArray<PermanentSlot> wanted,
        Upstream leader,
        List<SlotReading> complete,
        List<string> problems,
        List<string> refused
    )
    {
        var own = WantedSlots.SlotOnPrimary(v, v.Cluster!)!; // or none would be wanted
        var there = await postgres.AskSlotsAsync(leader, own, wanted, CancellationToken.None);
        if (there.Detail.Length > 0)
        {
            problems.Add(there.Detail);
            refused.AddRange(WantedSlots.Missing(v).Select(slot => slot.Name));
        }

        var present = v.Sql()!.Slots.Select(copy => copy.Name); // Start has checked it
        foreach (var slot in there.Slots.Where(slot => slot.Objection.Length > 0 && !present.Contains(slot.Name)))
        {
            problems.Add($"{slot.Name} cannot be copied: {slot.Objection}");
            refused.Add(slot.Name);
        }

        var copyable = there.Slots.Where(slot => slot.Objection.Length == 0).Select(slot => slot.Name);
        node.Report(new SlotsCompared([.. copyable]));
        foreach (var name in _safety.Compared(there, complete))
        {
            SlotLog.IsSafe(logger, name);
        }
    }

    /// <summary>Advances copies that are not yet usable to the position that they already have.</summary>
    /// <remarks>
    /// One advance moves <c>catalog_xmin</c> only to its first candidate. A second one moves it as far as the
    /// primary's.
    /// Without it, the copy for an idle consumer would never be verified.
    /// </remarks>
    private IEnumerable<SlotChange> Refreshes(
        NodeView v,
        List<SlotReading> complete,
        ImmutableArray<SlotChange> planned
    ) =>
        from copy in complete
        where !_safety.Usable.Contains(copy.Name) && !planned.Any(change => change.Name == copy.Name)
        where !copy.Active && copy.ConfirmedFlush <= v.Sql()!.Replayed // Start has checked it
        select new SlotChange.AdvanceLogical(copy.Name, copy.Database!, copy.ConfirmedFlush);

    /// <summary>
    /// A copy that was promoted without its WAL can never be read. Dropping it has it recreated and reported.
    /// </summary>
    private IEnumerable<SlotChange> DropsAfterPromotion(NodeView v, SqlReading.Answered sql)
    {
        _lackingWal.IntersectWith(sql.Slots.Select(slot => slot.Name));
        if (!sql.InRecovery && v.Paused())
        {
            _lackingWal.Clear(); // the operator may restore the WAL by hand
        }

        return !sql.InRecovery && v.HasKey() ? _lackingWal.Select(name => new SlotChange.Drop(name)) : [];
    }

    private void Report(List<string> refused)
    {
        if (!refused.SequenceEqual(node.State.UpkeepDone.SlotsRefused))
        {
            node.Report(new SlotsRefused([.. refused]));
        }

        var (verified, usable) = (node.State.UpkeepDone.VerifiedSlots, _safety.Usable.ToImmutableArray());
        var isSame = usable.SequenceEqual(verified.Names) && _failedCopies.SequenceEqual(verified.Failed);
        if (!isSame || (!usable.IsEmpty && verified.Pid != _safety.Pid))
        {
            node.Report(new SlotCopiesVerified(_safety.Pid, usable) { Failed = [.. _failedCopies] });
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
