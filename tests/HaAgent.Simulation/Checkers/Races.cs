using System.Text.Json;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks the invariant "race": the winner of an election has all the WAL of every eligible replica that it could have
/// polled.
/// </summary>
internal sealed class Races(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>The reason with which a replica acquires the lock in an election, as opposed to a switchover.</summary>
    public const ReasonId Race = ReasonId.Healthiest;

    /// <summary>A member that was unreachable within this time may have missed the poll.</summary>
    private static readonly TimeSpan Clear = TimeSpan.FromSeconds(15);

    private readonly Dictionary<(SimNode From, SimNode To), TimeSpan> _outOfReach = [];
    private readonly Dictionary<SimNode, (Branch Branch, Lsn End)> _had = [];

    // The final positions of the last leader that accepted writes and of the last holder of the lock. Until a server
    // accepts writes again, the winner may continue either history.
    private (Branch Branch, Lsn End)? _written;
    private (Branch Branch, Lsn End)? _held;

    private SimNode? _writer;

    public void TookEffect(SimNode node) => _writer = node;

    /// <summary>Called before each round of client writes.</summary>
    public void Look()
    {
        foreach (var tells in cluster.Nodes)
        {
            var canTell = CanTell(tells);
            foreach (var asks in cluster.Nodes)
            {
                if (asks != tells && !(canTell && CanAsk(asks, tells)))
                {
                    _outOfReach[(asks, tells)] = cluster.World.Time.Now;
                }
            }
        }
    }

    /// <summary>Called when the leader key is deleted or expires.</summary>
    public void Lost(SimNode? leader)
    {
        var last = leader is null ? null : Position(leader);
        _written = leader is null || leader == _writer ? last : _written;
        // A leader that never accepted writes and has no WAL of its own is not a useful reference, because another
        // member may have more of the last primary's WAL.
        _held =
            last is { } held && _written?.Branch.Includes(held.Branch, held.End, _written.Value.End) == true
                ? _written
                : last;
        _had.Clear();
        foreach (var node in cluster.Nodes)
        {
            if (node != leader && Position(node) is { } position)
            {
                _had[node] = position;
            }
        }
    }

    /// <summary>Called when a node acquires the leader lock that it did not hold before.</summary>
    public void Granted(SimNode winner)
    {
        if (winner.LastReason != Race || exceptions.IsLockUnreliable)
        {
            return;
        }

        if (_written is not { } written || _held is not { } held || Position(winner) is not { } won)
        {
            return;
        }

        Look();
        if (WhoHadMore(winner, won, held) is not null && WhoHadMore(winner, won, written) is var (node, had))
        {
            cluster.Violations.Add(
                "race",
                string.Create(
                    System.Globalization.CultureInfo.InvariantCulture,
                    $"{winner} won the election at {won.End}, but the reachable member {node} had WAL up to {had}"
                )
            );
        }

        cluster.World.Count("elections checked");
    }

    private (SimNode Node, Lsn End)? WhoHadMore(
        SimNode winner,
        (Branch Branch, Lsn End) won,
        (Branch Branch, Lsn End) written
    )
    {
        if (HasTwin(written.Branch, won.Branch))
        {
            return null; // An agent cannot distinguish two timelines that have the same ID.
        }

        if (
            cluster.Etcd.WasRolledBack
            && !written.Branch.Includes(won.Branch, won.End, written.End)
            && !Tells(won.Branch)
        )
        {
            return null; // The DCS has lost the point at which the timelines diverged.
        }

        foreach (var (node, had) in _had)
        {
            // WAL that the leader did not write is on an abandoned timeline and does not count.
            var hasMoreWal =
                !won.Branch.Includes(had.Branch, had.End, won.End)
                && written.Branch.Includes(had.Branch, had.End, written.End);
            var reachableFor =
                cluster.World.Time.Now - _outOfReach.GetValueOrDefault((winner, node), TimeSpan.MinValue / 2);
            var isOtherCandidate = node != winner && MayLead(node);
            if (isOtherCandidate && hasMoreWal && reachableFor >= Clear)
            {
                return (node, had.End);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns false for a node that must not win regardless of its WAL position: it is tagged <c>nofailover</c>, its
    /// data was reverted, or it is not a synchronous standby while <c>/sync</c> has quorum 0.
    /// </summary>
    public bool MayLead(SimNode node)
    {
        if (node.Agent is { Board.Latest.Settings.Tags.NoFailover: true } || node.Server.Directory.WentBack)
        {
            return false;
        }

        if (cluster.Synchronous.Mode == "off" || cluster.Etcd.Find(SimCluster.Prefix + "sync") is not { } stored)
        {
            return true;
        }

        var sync = StoredSync.Read(stored.Value);
        return sync.Quorum > 0 || sync.Leader == node.Name || sync.Standbys.Contains(node.Name);
    }

    /// <summary>
    /// Returns true if <paramref name="history"/> contains a different timeline with the same ID as
    /// <paramref name="of"/>.
    /// </summary>
    public static bool HasTwin(Branch? history, Branch? of)
    {
        for (var at = history; at is not null; at = at.Parent)
        {
            if (at != of && at.Number == of?.Number)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns true if the <c>/history</c> key has an entry for this timeline.</summary>
    private bool Tells(Branch branch)
    {
        if (cluster.Etcd.Find(SimCluster.Prefix + "history") is not { } stored)
        {
            return false;
        }

        using var lines = JsonDocument.Parse(stored.Value);
        return lines.RootElement.EnumerateArray().Any(line => line[0].GetUInt32() == branch.Number.Value);
    }

    private static (Branch Branch, Lsn End)? Position(SimNode node) =>
        node.Server.Directory is { Branch: { } branch, Flushed: var end } ? (branch, end) : null;

    /// <summary>Returns true if the node can report its WAL position and could become leader itself.</summary>
    private bool CanTell(SimNode node) =>
        node
            is {
                IsDown: false,
                Guard.CannotStart: false,
                Agent.Process.IsFrozen: false,
                Host.IsFrozen: false,
                Server: { Faults.DiskHangs: false, Run: { IsInRecovery: true } run }
            }
        && run.CanServeNewConnections
        && cluster.Etcd.AnswersMajorityFrom(node.Name);

    private bool CanAsk(SimNode asks, SimNode tells) =>
        asks is { Host.IsFrozen: false, Agent.Process.IsFrozen: false }
        && cluster.World.Network.IsCalm(asks.Name, tells.Name)
        && cluster.World.Network.IsCalm(tells.Name, asks.Name);
}
