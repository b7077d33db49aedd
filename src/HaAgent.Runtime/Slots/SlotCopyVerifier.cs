using HaAgent.Model.Server;

namespace HaAgent.Runtime.Slots;

/// <summary>
/// Determines whether a consumer could continue from this replica's copies of logical slots after a promotion.
/// </summary>
/// <remarks>
/// Logical decoding needs the system catalog rows as of the slot's position. VACUUM on the primary removes old rows,
/// and replicas replay the removal. The primary keeps the rows that its own slots need. The rows that this replica
/// needs are protected only after <c>hot_standby_feedback</c> has reported a <c>catalog_xmin</c>.
/// <para>
/// A copy is therefore verified when the <c>catalog_xmin</c> that the primary holds for this replica meets two
/// conditions. That value must be no newer than the copy's <c>catalog_xmin</c>. It must also be no older than the
/// oldest <c>catalog_xmin</c> that the primary's own slots had when the copy was first compared with them.
/// </para>
/// </remarks>
internal sealed class SlotCopyVerifier
{
    /// <summary>
    /// Maps each unverified copy to the oldest <c>catalog_xmin</c> of the primary's slots at the first comparison, or
    /// to null if there has been no comparison yet.
    /// </summary>
    private readonly SortedDictionary<string, uint?> _unverified = new(StringComparer.Ordinal);
    private readonly HashSet<string> _localCopies = [];

    /// <summary>
    /// The unverified copies whose catalog rows were still protected by the primary's own slot at the last comparison.
    /// </summary>
    private readonly HashSet<string> _protected = [];

    /// <summary>The PID of the postmaster that the results apply to.</summary>
    public int Pid { get; private set; }

    public bool HasUnverified => _unverified.Count > 0;

    /// <summary>
    /// The copies that a consumer could continue from, sorted by name. These are the verified copies and the copies
    /// that the primary's own slot still protects.
    /// </summary>
    public IEnumerable<string> Usable =>
        _localCopies.Where(name => !IsUnverified(name) || _protected.Contains(name)).Order(StringComparer.Ordinal);

    public bool IsUnverified(string name) => _unverified.ContainsKey(name);

    /// <summary>Updates the set of local copies. New copies start as unverified.</summary>
    /// <param name="pid">The PID of the postmaster. If it has changed, all copies become unverified again.</param>
    public void Update(int pid, IEnumerable<SlotReading> copies)
    {
        if (pid != Pid)
        {
            Pid = pid;
            _unverified.Clear();
            _localCopies.Clear();
        }

        var present = copies.Select(slot => slot.Name).ToHashSet();
        _localCopies.IntersectWith(present);
        foreach (var gone in _unverified.Keys.Except(present).ToArray())
        {
            _unverified.Remove(gone);
        }

        foreach (var name in present.Where(_localCopies.Add))
        {
            _unverified[name] = null;
            _protected.Remove(name);
        }
    }

    /// <summary>Compares the local copies with the primary's slots.</summary>
    /// <param name="leaderSlots">The slots of the primary.</param>
    /// <param name="copies">The local copies that have all their WAL. Only these can be verified.</param>
    /// <returns>The names of the copies that have just been verified.</returns>
    public IEnumerable<string> Verify(LeaderSlots leaderSlots, IEnumerable<SlotReading> copies)
    {
        foreach (var slot in leaderSlots.Slots.Where(slot => _unverified.ContainsKey(slot.Name)))
        {
            _protected.Remove(slot.Name);
            if (copies.FirstOrDefault(copy => copy.Name == slot.Name)?.CatalogXmin is not { } localXmin)
            {
                continue;
            }

            if (PrecedesOrEquals(slot.CatalogXmin, localXmin))
            {
                _protected.Add(slot.Name);
            }

            if (leaderSlots.FeedbackCatalogXmin is not { } feedbackXmin)
            {
                continue;
            }

            // VACUUM and hot_standby_feedback both use the oldest catalog_xmin of all slots.
            var oldestPrimaryXmin = _unverified[slot.Name] ??= leaderSlots
                .Slots.Select(other => other.CatalogXmin)
                .Aggregate(Older);
            if (PrecedesOrEquals(oldestPrimaryXmin, feedbackXmin) && PrecedesOrEquals(feedbackXmin, localXmin))
            {
                _unverified.Remove(slot.Name);
                yield return slot.Name;
            }
        }
    }

    /// <summary>Resets the state after a promotion.</summary>
    /// <returns>The comma-separated names of the copies that were still unverified; empty on later calls.</returns>
    public string ResetAfterPromotion()
    {
        var names = string.Join(", ", _unverified.Keys);
        _unverified.Clear();
        _localCopies.Clear();
        Pid = 0;
        return names;
    }

    private static uint Older(uint a, uint b) => PrecedesOrEquals(a, b) ? a : b;

    /// <summary>Compares transaction IDs, allowing for wraparound.</summary>
    private static bool PrecedesOrEquals(uint a, uint b) => (int)(a - b) <= 0;
}
