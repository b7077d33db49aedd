using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// A range of WAL that one server wrote. Unlike a PostgreSQL timeline ID, a branch is unique: two branches can have the
/// same timeline ID.
/// </summary>
/// <param name="id">A number that is unique within the run, used only in log messages.</param>
/// <param name="parent">The branch that this one continues, or null for the first branch of a cluster.</param>
/// <param name="from">The fork point. The parent's WAL before this LSN is part of this branch's history.</param>
internal sealed class Branch(int id, Timeline number, Branch? parent, Lsn from, SimServer writer)
{
    private readonly List<CheckpointRecord> _checkpoints = [];

    public int Id { get; } = id;
    public Timeline Number { get; } = number;
    public Branch? Parent { get; } = parent;
    public Lsn From { get; } = from;
    public SimServer Writer { get; } = writer;

    /// <summary>
    /// The branch with which this timeline started. Crash recovery can fork a new branch that keeps the timeline ID.
    /// </summary>
    public Branch Beginning => Parent is { } parent && parent.Number == Number ? parent.Beginning : this;

    /// <summary>The simulation time at which the branch was created.</summary>
    public TimeSpan CreatedAt { get; } = writer.World.Time.Now;

    /// <summary>The highest LSN that the writer has ever flushed on this branch.</summary>
    public Lsn End { get; private set; } = from;

    public void Extend(Lsn end) => End = Lsn.Max(End, end);

    public void Add(CheckpointRecord checkpoint) => _checkpoints.Add(checkpoint);

    /// <summary>
    /// Returns true if this branch's history up to <paramref name="upTo"/> contains all WAL of <paramref name="other"/>
    /// up to <paramref name="position"/>.
    /// </summary>
    public bool Includes(Branch other, Lsn position, Lsn upTo)
    {
        for (Branch? at = this; at is not null; at = at.Parent)
        {
            if (at == other)
            {
                return position <= upTo;
            }

            upTo = at.From < upTo ? at.From : upTo;
        }

        return false;
    }

    /// <summary>Returns this branch or the ancestor that contains the given LSN.</summary>
    public Branch Owner(Lsn position)
    {
        var at = this;
        while (at.Parent is { } parent && position <= at.From)
        {
            at = parent;
        }

        return at;
    }

    /// <summary>
    /// Returns the end of the WAL that two histories have in common, or null if they have no common ancestor.
    /// </summary>
    public (Branch Branch, Lsn At)? Fork(Lsn end, Branch other, Lsn otherEnd)
    {
        for (Branch? at = this; at is not null; at = at.Parent)
        {
            var limit = otherEnd;
            for (Branch? theirs = other; theirs is not null; theirs = theirs.Parent)
            {
                if (theirs == at)
                {
                    return (at, limit < end ? limit : end);
                }

                limit = theirs.From < limit ? theirs.From : limit;
            }

            end = at.From < end ? at.From : end;
        }

        return null;
    }

    /// <summary>Returns the last checkpoint record that ends at or before <paramref name="end"/>.</summary>
    public CheckpointRecord LastCheckpoint(Lsn end)
    {
        for (Branch? at = this; at is not null; at = at.Parent)
        {
            for (var i = at._checkpoints.Count - 1; i >= 0; i--)
            {
                if (at._checkpoints[i].End <= end)
                {
                    return at._checkpoints[i];
                }
            }

            end = at.From < end ? at.From : end;
        }

        throw new InvalidOperationException("The branch has no checkpoint.");
    }

    /// <summary>
    /// Returns the lines of the timeline history file, oldest first. A fork that kept its timeline ID has no line.
    /// </summary>
    public ImmutableArray<HistoryLine> History()
    {
        var lines = new List<HistoryLine>();
        for (var at = this; at.Parent is { } parent; at = parent)
        {
            if (parent.Number != at.Number)
            {
                lines.Insert(0, new(parent.Number, at.From, "no recovery target specified", null, null));
            }
        }

        return [.. lines];
    }

    public override string ToString() => $"{Number}#{Id}";
}

/// <summary>A checkpoint record in the WAL.</summary>
/// <param name="At">The start of the record, which pg_control stores.</param>
/// <param name="End">The start of the next record.</param>
internal sealed record CheckpointRecord(Branch Branch, Lsn At, Lsn Redo, Lsn End)
{
    public const ulong Length = 120;

    public WalPosition Position => new(Branch.Number, At);
}
