using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>The WAL archive. Primaries store completed segments in it, and standbys restore them.</summary>
/// <param name="segmentSize">The size of a WAL segment in bytes.</param>
internal sealed class SimWalArchive(ulong segmentSize = 64 << 10)
{
    private readonly List<(WalBranch Branch, Lsn End)> _archived = [];

    /// <summary>
    /// Archives a branch's history file and completed segments. After a segment switch, that is all WAL up to
    /// <paramref name="end"/>.
    /// </summary>
    public void Archive(WalBranch branch, Lsn end, bool isSegmentSwitched)
    {
        end = Lsn.Max(branch.StartLsn, isSegmentSwitched ? end : new(end.Value / segmentSize * segmentSize));
        for (var i = 0; i < _archived.Count; i++)
        {
            if (_archived[i].Branch == branch)
            {
                _archived[i] = (branch, Lsn.Max(_archived[i].End, end));
                return;
            }
        }

        _archived.Add((branch, end));
    }

    /// <summary>
    /// Finds archived WAL that continues from the given position, preferring the latest timeline. Returns the end of
    /// that WAL, or null if there is none.
    /// </summary>
    /// <param name="histories">The other timelines that the standby has a history file for.</param>
    public (WalBranch Branch, Lsn End)? FindWalAfter(WalBranch branch, Lsn position, IReadOnlySet<WalBranch> histories)
    {
        (WalBranch Branch, Lsn End)? best = null;
        foreach (var (archivedBranch, end) in _archived)
        {
            if (
                end > position
                && (archivedBranch.TimelineId == branch.TimelineId || histories.Contains(archivedBranch))
                && archivedBranch.Includes(branch, position, end)
                && (best is null || archivedBranch.TimelineId > best.Value.Branch.TimelineId)
            )
            {
                best = (archivedBranch, end);
            }
        }

        return best;
    }

    /// <summary>The highest timeline for which the archive has a history file.</summary>
    public Timeline HighestTimeline
    {
        get
        {
            var newest = Timeline.Unknown;
            foreach (var (branch, _) in _archived)
            {
                newest = branch.TimelineId > newest ? branch.TimelineId : newest;
            }

            return newest;
        }
    }

    /// <summary>Gives a standby the history files that its agent accepts.</summary>
    public void RestoreHistory(SimDirectory directory, OwnTimelines own) =>
        directory.RestoredHistories.UnionWith(
            _archived
                .Select(entry => entry.Branch)
                .Where(branch =>
                    branch.BuildHistoryFile() is [.., var origin] && own.Contains(branch.TimelineId, origin)
                )
        );
}
