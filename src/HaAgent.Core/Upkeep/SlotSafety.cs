using HaAgent.Core.Server;

namespace HaAgent.Core.Upkeep;

/// <summary>Could a subscriber go on from this replica's copies of logical slots, if it were promoted now?</summary>
/// <remarks>
/// Decoding needs system tables as they were at the slot's position. VACUUM on the primary removes old rows of them, and replicas follow. The primary keeps them for its own
/// slot, and, once <c>hot_standby_feedback</c> has told it so, for this server. In between some may have gone that the copy needs. So a copy is safe when the primary's
/// promise to this server is no newer than the copy, and was given while the primary still had all that its own slot needed.
/// </remarks>
internal sealed class SlotSafety
{
    /// <summary>Slots that are not known to be safe, with what the primary's own slot needed when it was first asked; null: it was not.</summary>
    private readonly SortedDictionary<string, uint?> _open = new(StringComparer.Ordinal);
    private readonly HashSet<string> _known = [];

    /// <summary>Open copies whose catalog rows the primary's own slot still protected at the last comparison.</summary>
    private readonly HashSet<string> _protected = [];

    /// <summary>The postmaster whose copies these are.</summary>
    public int Pid { get; private set; }

    public bool IsOpen => _open.Count > 0;

    /// <summary>The copies that a consumer could continue from, sorted by name.</summary>
    public IEnumerable<string> Usable =>
        _known.Where(name => !IsUnverified(name) || _protected.Contains(name)).Order(StringComparer.Ordinal);

    public bool IsUnverified(string name) => _open.ContainsKey(name);

    /// <param name="pid">After a start everything is open again.</param>
    /// <param name="copies">Those that this server has.</param>
    public void Looked(int pid, IEnumerable<SlotReading> copies)
    {
        if (pid != Pid)
        {
            Pid = pid;
            _open.Clear();
            _known.Clear();
        }

        var present = copies.Select(slot => slot.Name).ToHashSet();
        _known.IntersectWith(present);
        foreach (var gone in _open.Keys.Except(present).ToArray())
        {
            _open.Remove(gone);
        }

        foreach (var name in present.Where(_known.Add))
        {
            _open[name] = null;
            _protected.Remove(name);
        }
    }

    /// <param name="there">The slots of the primary.</param>
    /// <param name="copies">The local copies that have all their WAL. No other copy can be safe.</param>
    /// <returns>Those that are safe from now on.</returns>
    public IEnumerable<string> Compared(LeaderSlots there, IEnumerable<SlotReading> copies)
    {
        foreach (var slot in there.Slots.Where(slot => _open.ContainsKey(slot.Name)))
        {
            _protected.Remove(slot.Name);
            if (copies.FirstOrDefault(copy => copy.Name == slot.Name)?.CatalogXmin is not { } here)
            {
                continue;
            }

            if (IsUpTo(slot.CatalogXmin, here))
            {
                _protected.Add(slot.Name);
            }

            if (there.Promised is not { } promised)
            {
                continue;
            }

            // VACUUM and hot_standby_feedback both go by the oldest of all slots.
            var needed = _open[slot.Name] ??= there.Slots.Select(any => any.CatalogXmin).Aggregate(Older);
            if (IsUpTo(needed, promised) && IsUpTo(promised, here))
            {
                _open.Remove(slot.Name);
                yield return slot.Name;
            }
        }
    }

    /// <returns>The names of those that were not known to be safe when this server became primary; empty: none, or it was told before.</returns>
    public string Promoted()
    {
        var names = string.Join(", ", _open.Keys);
        _open.Clear();
        _known.Clear();
        Pid = 0;
        return names;
    }

    private static uint Older(uint a, uint b) => IsUpTo(a, b) ? a : b;

    /// <summary>Numbers of transactions begin anew after the last one.</summary>
    private static bool IsUpTo(uint a, uint b) => (int)(a - b) <= 0;
}
