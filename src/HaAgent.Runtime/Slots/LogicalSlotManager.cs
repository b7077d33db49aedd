using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Failsafe;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Context;

namespace HaAgent.Runtime.Slots;

/// <summary>
/// Maintains the permanent logical slots. On the primary, the manager creates the slots. On a replica, it advances the
/// local copies of the slots, and determines which copies are missing and which would be usable after a promotion.
/// </summary>
/// <remarks>This work can take minutes, so it runs independently of the other housekeeping tasks.</remarks>
internal sealed class LogicalSlotManager(
    IServerSlots postgres,
    RecreatedSlotReporter recreatedSlotReporter,
    LoopServices loop
)
{
    private const string Activity = "the maintenance of logical slots";

    private readonly SlotCopyVerifier _verifier = new();
    private readonly SortedSet<string> _copiesLackingWal = new(StringComparer.Ordinal);
    private readonly List<string> _failedCopies = [];
    private readonly RepeatFilter _repeats = new();
    private (int Pid, bool InRecovery, bool FollowsPrimary, string SlotNames) _lastState;
    private bool _isBusy;

    /// <summary>
    /// Starts a round of slot maintenance once per <c>loop_wait</c>, and after a server start, a role change or the
    /// addition of a slot. No round starts while the previous round is running or slots cannot be changed.
    /// </summary>
    public void Start(NodeView view)
    {
        if (_isBusy || !SlotPlanner.CanChangeSlots(view))
        {
            return;
        }

        if (view.Sql() is not { } sql || view.Postgres.Process is not ServerProcess.Running { Pid: var pid })
        {
            return;
        }

        var state = (pid, sql.InRecovery, view.IsLeaderRunningPrimary(), ListAvailableSlots(view, sql));
        if (!view.IsTick && state == _lastState)
        {
            return;
        }

        _lastState = state;
        if (view.Cluster is not { } cluster || FailsafePolicy.UsesFailsafeSlotPositions(view))
        {
            var advances = sql.InRecovery
                ? GetAdvances(sql, view.Settings.PermanentSlots, view.State.Failsafe.SlotPositions)
                : [];
            StartRound(view, wanted: [], advances, leader: null);
            return;
        }

        LogNameConflicts(view, cluster);
        ImmutableArray<PermanentSlot> wanted = [.. WantedSlots.GetLogical(view, sql, cluster)];
        if (!sql.InRecovery)
        {
            if (_verifier.ResetAfterPromotion() is { Length: > 0 } unsafeSlots)
            {
                SlotLog.MaybeUnsafe(loop.Logger, unsafeSlots);
            }
        }
        else
        {
            var copies = sql.Slots.Where(slot =>
                slot is { IsLost: false, IsFailover: false } && wanted.Any(slot.Matches)
            );
            _verifier.Update(pid, copies);
        }

        var changes = GetChanges(view, sql, cluster).AddRange(GetDropsAfterPromotion(view, sql));
        StartRound(view, wanted, changes, FindLeaderToCompareWith(view, sql));
    }

    /// <summary>Returns the primary if this replica has copies to verify or to create; otherwise null.</summary>
    private Upstream? FindLeaderToCompareWith(NodeView view, SqlReading.Answered sql)
    {
        if (!sql.InRecovery || !view.IsLeaderRunningPrimary())
        {
            return null;
        }

        return _verifier.HasUnverified || WantedSlots.GetMissingLogical(view).Any() ? view.GetLeaderUpstream() : null;
    }

    /// <summary>Returns the slots to create on a primary, or the copies to advance on a replica.</summary>
    public static ImmutableArray<SlotChange> GetChanges(NodeView view, SqlReading.Answered sql, ClusterState cluster)
    {
        if (!sql.InRecovery)
        {
            if (!view.HasLeaderKey())
            {
                return [];
            }

            // A logical slot always has a database and a plugin.
            return
            [
                .. WantedSlots
                    .GetLogical(view, sql, cluster)
                    .Where(wanted => !sql.Slots.Any(slot => slot.Name == wanted.Name))
                    .Select(wanted => new SlotChange.CreateLogical(wanted.Name, wanted.Database!, wanted.Plugin!)),
            ];
        }

        return view.HasOtherLeader()
            ? GetAdvances(sql, [.. WantedSlots.GetLogical(view, sql, cluster)], cluster.Status.Slots)
            : [];
    }

    /// <summary>
    /// Lists the configured logical slots. On a replica, the list has only those that the leader has published.
    /// </summary>
    private static string ListAvailableSlots(NodeView view, SqlReading.Answered sql) =>
        string.Join(
            ',',
            from slot in view.Settings.PermanentSlots
            where !slot.IsPhysical && (!sql.InRecovery || view.Cluster?.Status.Slots.ContainsKey(slot.Name) == true)
            select slot.Name
        );

    /// <summary>Returns the changes that advance the copies to the positions of the leader's slots.</summary>
    /// <remarks>
    /// A copy is never advanced past the local replay LSN. Otherwise, after a promotion, the subscriber would miss the
    /// changes between the replay LSN and the slot's position.
    /// </remarks>
    private static ImmutableArray<SlotChange> GetAdvances(
        SqlReading.Answered sql,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableDictionary<string, Lsn> leaderPositions
    ) =>
        [
            .. from slot in sql.Slots
            where !slot.IsPhysical && !slot.IsFailover
            where !slot.Active && !slot.IsLost && wanted.Any(slot.Matches)
            let to = SlotPositions.LimitToLocalWal(sql, leaderPositions.GetValueOrDefault(slot.Name))
            where to > slot.ConfirmedFlush
            select new SlotChange.AdvanceLogical(slot.Name, slot.Database!, to),
        ];

    private void StartRound(
        NodeView view,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableArray<SlotChange> changes,
        Upstream? leader
    )
    {
        if (!changes.IsEmpty || leader is not null)
        {
            _isBusy = true;
            loop.Background.Track(RunAsync(() => RunRoundAsync(view, wanted, changes, leader)));
        }
        else
        {
            PublishResults(failedSlots: []);
        }
    }

    private async Task RunAsync(Func<Task> work)
    {
        await loop.Faults.RunAsync(Activity, work);
        await loop.Faults.BackOffAsync(Activity);
        _isBusy = false;
    }

    private async Task RunRoundAsync(
        NodeView view,
        ImmutableArray<PermanentSlot> wanted,
        ImmutableArray<SlotChange> changes,
        Upstream? leader
    )
    {
        var errors = new RoundErrors();
        if (leader is not null)
        {
            var (complete, fetching) = await FetchWalAsync(view, leader, errors);
            await CompareWithLeaderAsync(view, wanted, leader, complete, errors);

            // Skip the copies whose WAL is still being fetched. Advancing such a copy would fail, and the copy would be
            // dropped.
            changes =
            [
                .. changes.Where(change => !fetching.Contains(change.Name)),
                .. GetRepeatedAdvances(view, complete, changes),
            ];
        }

        if (!await recreatedSlotReporter.RecordAsync(view, changes))
        {
            errors.Problems.Add("the lost slots could not be recorded in the DCS, so they are not recreated yet");
            changes = [];
        }

        if (!changes.IsEmpty)
        {
            var result = await postgres.ChangeSlotsAsync(changes, CancellationToken.None);
            errors.Problems.Add(result.Detail);
            var toCreate = changes.OfType<SlotChange.CreateLogical>().Select(slot => slot.Name);
            if (result.Succeeded)
            {
                LogRecreated(view, toCreate);
            }
            else
            {
                errors.FailedSlots.AddRange(toCreate);
            }

            postgres.RequestProbe();
        }

        PublishResults(errors.FailedSlots);
        LogProblems(string.Join("; ", errors.Problems.Where(problem => problem.Length > 0)));
    }

    /// <summary>Fetches the missing WAL of the unverified copies.</summary>
    /// <returns>
    /// The copies that have all their WAL, and the names of the copies whose WAL is still being fetched.
    /// </returns>
    private async Task<(List<SlotReading> Complete, List<string> Fetching)> FetchWalAsync(
        NodeView view,
        Upstream leader,
        RoundErrors errors
    )
    {
        var complete = new List<SlotReading>();
        var fetching = new List<string>();
        _failedCopies.Clear();
        // Sql() is not null: a round starts only after a successful probe.
        foreach (var copy in view.Sql()!.Slots.Where(slot => _verifier.IsUnverified(slot.Name)))
        {
            var fetch = await postgres.FetchSlotWalAsync(leader, copy.Name, CancellationToken.None);
            if (fetch.Problem.Length > 0)
            {
                errors.Problems.Add($"the copy of {copy.Name} is not usable: {fetch.Problem}");
                _failedCopies.Add(copy.Name);
            }

            if (fetch.State == SlotWalState.Complete)
            {
                complete.Add(copy);
                _copiesLackingWal.Remove(copy.Name);
            }
            else if (fetch.State != SlotWalState.Unknown)
            {
                _copiesLackingWal.Add(copy.Name);
            }

            if (fetch.State == SlotWalState.Fetching)
            {
                fetching.Add(copy.Name);
            }
        }

        return (complete, fetching);
    }

    private async Task CompareWithLeaderAsync(
        NodeView view,
        ImmutableArray<PermanentSlot> wanted,
        Upstream leader,
        List<SlotReading> complete,
        RoundErrors errors
    )
    {
        var physicalSlot = WantedSlots.FindSlotOnPrimary(view, view.Cluster!)!; // Null only if no slot is wanted.
        var leaderSlots = await postgres.QueryLeaderSlotsAsync(leader, physicalSlot, wanted, CancellationToken.None);
        if (leaderSlots.Error.Length > 0)
        {
            errors.Problems.Add(leaderSlots.Error);
            errors.FailedSlots.AddRange(WantedSlots.GetMissingLogical(view).Select(slot => slot.Name));
        }

        var present = view.Sql()!.Slots.Select(copy => copy.Name); // A round implies a successful probe.
        foreach (
            var slot in leaderSlots.Slots.Where(slot => slot.UnusableReason.Length > 0 && !present.Contains(slot.Name))
        )
        {
            errors.Problems.Add($"{slot.Name} cannot be copied: {slot.UnusableReason}");
            errors.FailedSlots.Add(slot.Name);
        }

        var copyable = leaderSlots.Slots.Where(slot => slot.UnusableReason.Length == 0).Select(slot => slot.Name);
        loop.Node.ApplyAndWake(new SlotsCompared([.. copyable]));
        foreach (var name in _verifier.Verify(leaderSlots, complete))
        {
            SlotLog.CopyVerified(loop.Logger, name);
        }
    }

    /// <summary>For each copy that is not yet usable, returns another advance to its current position.</summary>
    /// <remarks>
    /// The first advance to a position moves the copy's <c>catalog_xmin</c> only part of the way. A second advance to
    /// the same position moves <c>catalog_xmin</c> as far as on the primary. Without the second advance, a copy would
    /// never be verified while the slot's consumer is idle.
    /// </remarks>
    private IEnumerable<SlotChange> GetRepeatedAdvances(
        NodeView view,
        List<SlotReading> complete,
        ImmutableArray<SlotChange> planned
    ) =>
        from copy in complete
        where !_verifier.Usable.Contains(copy.Name) && !planned.Any(change => change.Name == copy.Name)
        where !copy.Active && copy.ConfirmedFlush <= view.Sql()!.Replayed
        select new SlotChange.AdvanceLogical(copy.Name, copy.Database!, copy.ConfirmedFlush);

    /// <summary>
    /// Returns changes that drop the copies that still lacked WAL when this node was promoted. Such a slot can never be
    /// read. After the drop, the slot is recreated and reported as lost.
    /// </summary>
    private IEnumerable<SlotChange> GetDropsAfterPromotion(NodeView view, SqlReading.Answered sql)
    {
        _copiesLackingWal.IntersectWith(sql.Slots.Select(slot => slot.Name));
        if (!sql.InRecovery && view.IsPaused())
        {
            _copiesLackingWal.Clear(); // Keep the slots: during a pause, the operator may restore their WAL by hand.
        }

        return !sql.InRecovery && view.HasLeaderKey()
            ? _copiesLackingWal.Select(name => new SlotChange.Drop(name))
            : [];
    }

    private void PublishResults(List<string> failedSlots)
    {
        if (!failedSlots.SequenceEqual(loop.Node.State.Housekeeping.FailedSlots))
        {
            loop.Node.ApplyAndWake(new SlotCreationFailed([.. failedSlots]));
        }

        var verified = loop.Node.State.Housekeeping.VerifiedSlots;
        var usable = _verifier.Usable.ToImmutableArray();
        var isSame = usable.SequenceEqual(verified.Names) && _failedCopies.SequenceEqual(verified.Failed);
        if (!isSame || (!usable.IsEmpty && verified.Pid != _verifier.Pid))
        {
            loop.Node.ApplyAndWake(new SlotCopiesVerified(_verifier.Pid, usable) { Failed = [.. _failedCopies] });
        }
    }

    /// <summary>Logs problems only when they change, because they may last for days.</summary>
    private void LogProblems(string problems)
    {
        if (_repeats.IsNew("problems", problems))
        {
            SlotLog.SlotsOutOfSync(loop.Logger, problems);
        }
    }

    /// <summary>Logs each created slot that has a position in <c>/status</c>, and so has existed before.</summary>
    private void LogRecreated(NodeView view, IEnumerable<string> created)
    {
        // Cluster is not null: slots are created only on the basis of a DCS snapshot.
        foreach (var name in created.Where(name => view.Cluster!.Status.Slots.ContainsKey(name)))
        {
            SlotLog.Recreated(loop.Logger, name);
        }
    }

    private void LogNameConflicts(NodeView view, ClusterState cluster)
    {
        var conflicts = string.Join(", ", WantedSlots.GetConflictingNames(view, cluster));
        if (_repeats.IsNew("conflicts", conflicts))
        {
            SlotLog.NameConflict(loop.Logger, conflicts);
        }
    }

    /// <summary>Collects the errors of one round.</summary>
    private sealed class RoundErrors
    {
        /// <summary>The texts for the log. Empty texts are ignored.</summary>
        public List<string> Problems { get; } = [];

        /// <summary>The names of the slots that could not be created or copied.</summary>
        public List<string> FailedSlots { get; } = [];
    }
}
