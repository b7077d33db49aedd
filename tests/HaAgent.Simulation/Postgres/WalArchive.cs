using HaAgent.Core.Model;

namespace HaAgent.Simulation.Postgres;

/// <summary>The WAL archive. Primaries store completed segments in it, and standbys restore them.</summary>
/// <param name="segment">The size of a WAL segment in bytes.</param>
internal sealed class WalArchive(ulong segment = 64 << 10)
{
    private readonly List<(Branch Branch, Lsn End)> _kept = [];

    /// <summary>
    /// Archives a branch's history file and its completed segments, or all its WAL after a segment switch.
    /// </summary>
    public void Take(Branch branch, Lsn end, bool switched)
    {
        end = Lsn.Max(branch.From, switched ? end : new(end.Value / segment * segment));
        for (var i = 0; i < _kept.Count; i++)
        {
            if (_kept[i].Branch == branch)
            {
                _kept[i] = (branch, Lsn.Max(_kept[i].End, end));
                return;
            }
        }

        _kept.Add((branch, end));
    }

    /// <summary>
    /// Returns the end of the archived WAL that continues from a position on the latest timeline, or null if there is
    /// none.
    /// </summary>
    public (Branch Branch, Lsn End)? After(Branch branch, Lsn position)
    {
        (Branch Branch, Lsn End)? best = null;
        foreach (var (kept, end) in _kept)
        {
            if (
                end > position
                && kept.Includes(branch, position, end)
                && (best is null || kept.Number > best.Value.Branch.Number)
            )
            {
                best = (kept, end);
            }
        }

        return best;
    }

    /// <summary>The highest timeline for which the archive has a history file.</summary>
    public Timeline Newest
    {
        get
        {
            var newest = Timeline.Unknown;
            foreach (var (branch, _) in _kept)
            {
                newest = branch.Number > newest ? branch.Number : newest;
            }

            return newest;
        }
    }
}
