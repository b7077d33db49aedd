using System.Collections.Immutable;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// A range of WAL that one server wrote. Unlike a PostgreSQL timeline ID, a branch is unique: two branches can have the
/// same timeline ID.
/// </summary>
/// <param name="id">A number that is unique within the run, used only in log messages.</param>
/// <param name="parent">The branch that this one continues, or null for the first branch of a cluster.</param>
/// <param name="startLsn">The fork point. The parent's WAL before this LSN is part of this branch's history.</param>
internal sealed class WalBranch(int id, Timeline timelineId, WalBranch? parent, Lsn startLsn, SimPostgresServer writer)
{
    private readonly List<SimCheckpoint> _checkpoints = [];

    public int Id { get; } = id;
    public Timeline TimelineId { get; } = timelineId;
    public WalBranch? Parent { get; } = parent;
    public Lsn StartLsn { get; } = startLsn;
    public SimPostgresServer Writer { get; } = writer;

    /// <summary>
    /// The first branch of this timeline. This is an ancestor if a server continued the timeline without a promotion,
    /// which forks a new branch with the same timeline ID.
    /// </summary>
    public WalBranch TimelineStart =>
        Parent is { } parent && parent.TimelineId == TimelineId ? parent.TimelineStart : this;

    /// <summary>The simulation time at which the branch was created.</summary>
    public TimeSpan CreatedAt { get; } = writer.World.Time.Now;

    /// <summary>The highest LSN that the writer has ever flushed on this branch.</summary>
    public Lsn End { get; private set; } = startLsn;

    /// <summary>The data that pg_upgrade has converted into this branch or an ancestor, or null.</summary>
    public SimDirectory? UpgradedFrom { get; set; } = parent?.UpgradedFrom;

    /// <summary>The number of the restore or upgrade that this branch descends from, or 0.</summary>
    public long Generation { get; set; } = parent?.Generation ?? 0;

    /// <summary>The <see cref="Generation"/> of the latest restore that this branch descends from, or 0.</summary>
    public long RestoredIn { get; set; } = parent?.RestoredIn ?? 0;

    /// <summary>Whether another cluster wrote this branch or one of its ancestors.</summary>
    public bool IsForeign { get; set; } = parent?.IsForeign ?? false;

    public void Extend(Lsn end) => End = Lsn.Max(End, end);

    public void Add(SimCheckpoint checkpoint) => _checkpoints.Add(checkpoint);

    /// <summary>
    /// Returns true if this branch's history up to <paramref name="upTo"/> contains all WAL of <paramref name="other"/>
    /// up to <paramref name="position"/>.
    /// </summary>
    public bool Includes(WalBranch other, Lsn position, Lsn upTo)
    {
        for (WalBranch? ancestor = this; ancestor is not null; ancestor = ancestor.Parent)
        {
            if (ancestor == other)
            {
                return position <= upTo;
            }

            upTo = ancestor.StartLsn < upTo ? ancestor.StartLsn : upTo;
        }

        return false;
    }

    /// <summary>Returns the branch that contains the given LSN: this branch or one of its ancestors.</summary>
    public WalBranch FindBranchAt(Lsn position)
    {
        var ancestor = this;
        while (ancestor.Parent is { } parent && position <= ancestor.StartLsn)
        {
            ancestor = parent;
        }

        return ancestor;
    }

    /// <summary>
    /// Returns the end of the WAL that two histories have in common, or null if they have no common ancestor.
    /// </summary>
    public (WalBranch Branch, Lsn At)? FindForkPoint(Lsn end, WalBranch other, Lsn otherEnd)
    {
        for (WalBranch? ancestor = this; ancestor is not null; ancestor = ancestor.Parent)
        {
            var limit = otherEnd;
            for (WalBranch? otherAncestor = other; otherAncestor is not null; otherAncestor = otherAncestor.Parent)
            {
                if (otherAncestor == ancestor)
                {
                    return (ancestor, limit < end ? limit : end);
                }

                limit = otherAncestor.StartLsn < limit ? otherAncestor.StartLsn : limit;
            }

            end = ancestor.StartLsn < end ? ancestor.StartLsn : end;
        }

        return null;
    }

    /// <summary>Returns the last checkpoint record that ends at or before <paramref name="end"/>.</summary>
    public SimCheckpoint FindLastCheckpoint(Lsn end)
    {
        for (WalBranch? ancestor = this; ancestor is not null; ancestor = ancestor.Parent)
        {
            for (var i = ancestor._checkpoints.Count - 1; i >= 0; i--)
            {
                if (ancestor._checkpoints[i].End <= end)
                {
                    return ancestor._checkpoints[i];
                }
            }

            end = ancestor.StartLsn < end ? ancestor.StartLsn : end;
        }

        throw new InvalidOperationException("The branch has no checkpoint.");
    }

    /// <summary>
    /// Returns the lines of the timeline history file, oldest first. A fork that kept its timeline ID has no line.
    /// </summary>
    public ImmutableArray<HistoryLine> BuildHistoryFile()
    {
        var lines = new List<HistoryLine>();
        for (var ancestor = this; ancestor.Parent is { } parent; ancestor = parent)
        {
            if (parent.TimelineId != ancestor.TimelineId)
            {
                lines.Insert(0, new(parent.TimelineId, ancestor.StartLsn, "no recovery target specified", null, null));
            }
        }

        return [.. lines];
    }

    public override string ToString() => $"{TimelineId}#{Id}";
}

/// <summary>A checkpoint record in the WAL.</summary>
/// <param name="At">The start of the record, which pg_control stores.</param>
/// <param name="End">The start of the next record.</param>
internal sealed record SimCheckpoint(WalBranch Branch, Lsn At, Lsn Redo, Lsn End)
{
    public const ulong Length = 120;

    public WalPosition Position => new(Branch.TimelineId, At);
}
