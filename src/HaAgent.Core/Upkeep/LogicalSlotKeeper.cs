using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Upkeep;

/// <summary>
/// Maintains the permanent logical slots. On the primary it creates them. On a replica it advances the copies and
/// determines which are missing and which are usable after a promotion. It also starts the disk space check.
/// </summary>
/// <remarks>This work can take minutes, so it runs independently of the other housekeeping tasks.</remarks>
internal sealed class LogicalSlotKeeper(IPostgresServer postgres, RecreatedSlotReporter recreated, LoopServices loop)
{
    private const string Activity = "the maintenance of logical slots";

    private readonly SlotSafety _safety = new();
    private readonly SlotSpace _space = new(postgres, loop);
    private readonly SortedSet<string> _lackingWal = new(StringComparer.Ordinal);
    private readonly List<string> _failedCopies = [];
    private (int Pid, bool InRecovery, bool FollowsPrimary) _situation;
    private bool _isBusy;
    private string _complaint = "";
    private string _taken = "";

    /// <summary>
    /// Starts a round at each tick and after a start or a role change, unless the previous round is still running.
    /// </summary>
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
            var advances = sql.InRecovery ? Advances(sql, v.Settings.PermanentSlots, v.State.Failsafe.Passed) : [];
            Work(v, wanted: [], advances, leader: null);
            return;
        }

        TellOfTakenNames(v, cluster);
        ImmutableArray<PermanentSlot> wanted = [.. WantedSlots.Logical(v, sql, cluster)];
        if (!sql.InRecovery)
        {
            if (_safety.Promoted() is { Length: > 0 } unsafeSlots)
            {
                SlotLog.MaybeUnsafe(loop.Logger, unsafeSlots);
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

    /// <summary>Returns the slots to create on a primary, or the copies to advance on a replica.</summary>
    public static ImmutableArray<SlotChange> Changes(NodeView v, SqlReading.Answered sql, ClusterState cluster)
    {
        if (!sql.InRecovery)
        {
            if (!v.HasKey())
            {
                return [];
            }

            // A logical slot always has a database and a plugin.
            return
            [
                .. WantedSlots
                    .Logical(v, sql, cluster)
                    .Where(wanted => !sql.Slots.Any(slot => slot.Name == wanted.Name))
                    .Select(wanted => new SlotChange.CreateLogical(wanted.Name, wanted.Database!, wanted.Plugin!)),
            ];
        }

        return v.LeaderIsAnother()
            ? Advances(sql, [.. WantedSlots.Logical(v, sql, cluster)], cluster.Status.Slots)
            : [];
    }

    /// <summary>Advances the copies to the positions of the leader's slots.</summary>
    /// <remarks>
    /// A copy never moves past the local replay LSN. After a promotion, the subscriber would miss any changes before
    /// the slot's position.
    /// </remarks>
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
            select new SlotChange.AdvanceLogical(slot.Name, slot.Database!, to),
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
            loop.Background.Run(RunAsync(() => WorkAsync(v, wanted, changes, leader)));
        }
        else
        {
            Report(refused: []);
        }
    }

    private async Task RunAsync(Func<Task> work)
    {
        await loop.Faults.RunAsync(Activity, work);
        await loop.Faults.BackOffAsync(Activity);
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
            var created = changes.OfType<SlotChange.CreateLogical>().Where(_ => changed.Done);
            foreach (var slot in created.Where(slot => v.Cluster!.Status.Slots.ContainsKey(slot.Name)))
            {
                SlotLog.MadeAnew(loop.Logger, slot.Name);
            }

            postgres.ProbeSoon();
        }

        Report(refused);
        Complain(string.Join("; ", problems.Where(problem => problem.Length > 0)));
    }

    /// <summary>Fetches the missing WAL of the unverified copies.</summary>
    /// <returns>The copies that have all their WAL, and the names of those that are still being fetched.</returns>
    private async Task<(List<SlotReading> Complete, List<string> Fetching)> FetchWalAsync(
        NodeView v,
        Upstream leader,
        List<string> problems
    )
    {
        var (complete, fetching) = (new List<SlotReading>(), new List<string>());
        _failedCopies.Clear();
        // the server answered the probe
        foreach (var copy in v.Sql()!.Slots.Where(slot => _safety.IsUnverified(slot.Name)))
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
        var own = WantedSlots.SlotOnPrimary(v, v.Cluster!)!; // without it, no slots are wanted
        var there = await postgres.AskSlotsAsync(leader, own, wanted, CancellationToken.None);
        if (there.Detail.Length > 0)
        {
            problems.Add(there.Detail);
            refused.AddRange(WantedSlots.Missing(v).Select(slot => slot.Name));
        }

        var present = v.Sql()!.Slots.Select(copy => copy.Name); // the server answered the probe
        foreach (var slot in there.Slots.Where(slot => slot.Objection.Length > 0 && !present.Contains(slot.Name)))
        {
            problems.Add($"{slot.Name} cannot be copied: {slot.Objection}");
            refused.Add(slot.Name);
        }

        var copyable = there.Slots.Where(slot => slot.Objection.Length == 0).Select(slot => slot.Name);
        loop.Node.Report(new SlotsCompared([.. copyable]));
        foreach (var name in _safety.Compared(there, complete))
        {
            SlotLog.IsSafe(loop.Logger, name);
        }
    }

    /// <summary>Advances copies that are not yet usable to their current position.</summary>
    /// <remarks>
    /// The first advance moves <c>catalog_xmin</c> only to its first candidate value. A second one moves it as far as
    /// on the primary. Without this step, the copy for an idle consumer would never be verified.
    /// </remarks>
    private IEnumerable<SlotChange> Refreshes(
        NodeView v,
        List<SlotReading> complete,
        ImmutableArray<SlotChange> planned
    ) =>
        from copy in complete
        where !_safety.Usable.Contains(copy.Name) && !planned.Any(change => change.Name == copy.Name)
        where !copy.Active && copy.ConfirmedFlush <= v.Sql()!.Replayed
        select new SlotChange.AdvanceLogical(copy.Name, copy.Database!, copy.ConfirmedFlush);

    /// <summary>
    /// Drops copies that were promoted without their WAL and can never be read. They are then recreated and reported as
    /// lost.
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
        if (!refused.SequenceEqual(loop.Node.State.UpkeepDone.SlotsRefused))
        {
            loop.Node.Report(new SlotsRefused([.. refused]));
        }

        var (verified, usable) = (loop.Node.State.UpkeepDone.VerifiedSlots, _safety.Usable.ToImmutableArray());
        var isSame = usable.SequenceEqual(verified.Names) && _failedCopies.SequenceEqual(verified.Failed);
        if (!isSame || (!usable.IsEmpty && verified.Pid != _safety.Pid))
        {
            loop.Node.Report(new SlotCopiesVerified(_safety.Pid, usable) { Failed = [.. _failedCopies] });
        }
    }

    /// <summary>Logs problems only when they change, because they may last for days.</summary>
    private void Complain(string problems)
    {
        if (problems != _complaint && problems.Length > 0)
        {
            SlotLog.NotAsWanted(loop.Logger, problems);
        }

        _complaint = problems;
    }

    private void TellOfTakenNames(NodeView v, ClusterState cluster)
    {
        var taken = string.Join(", ", WantedSlots.NamedLikeMembers(v, cluster));
        if (taken != _taken && taken.Length > 0)
        {
            SlotLog.NameIsTaken(loop.Logger, taken);
        }

        _taken = taken;
    }
}
