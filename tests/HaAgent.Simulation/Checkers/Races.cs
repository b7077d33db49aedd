using System.Text.Json;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>Who wins a race has all that any member had which it could have asked: a commit that a replica has is not thrown away.</summary>
internal sealed class Races(SimCluster cluster, Exceptions exceptions)
{
    /// <summary>Why a replica takes a key that nobody asked it to take.</summary>
    public const ReasonId Race = ReasonId.Healthiest;

    /// <summary>Who was out of reach so shortly before may not have been asked, or not in time.</summary>
    private static readonly TimeSpan Clear = TimeSpan.FromSeconds(15);

    private readonly Dictionary<(SimNode Asks, SimNode Tells), TimeSpan> _outOfReach = [];
    private readonly Dictionary<SimNode, (Branch Branch, Lsn End)> _had = [];

    /// <summary>What the last leader that wrote had, and what the last one had that held the key. While nobody has written since, either history may be continued.</summary>
    private (Branch Branch, Lsn End)? _written,
        _held;

    private SimNode? _writer;

    /// <summary>A server takes writes from now on.</summary>
    public void TookEffect(SimNode node) => _writer = node;

    /// <summary>Before each round of writes.</summary>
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

    /// <summary>The leader key is gone.</summary>
    public void Lost(SimNode? leader)
    {
        var last = leader is null ? null : Position(leader);
        _written = leader is null || leader == _writer ? last : _written;
        // Who took the key, never wrote, and has no history of its own stands for nothing: there may be more of what was written elsewhere.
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

    /// <summary>A node that did not hold the key has got it.</summary>
    public void Granted(SimNode winner)
    {
        if (
            winner.LastReason != Race
            || _written is not { } written
            || _held is not { } held
            || Position(winner) is not { } won
            || exceptions.IsLockUnreliable
        )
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
                    $"{winner} won with WAL up to {won.End}, and {node}, which it could have asked, had it up to {had} when the key went"
                )
            );
        }

        cluster.World.Count("races judged");
    }

    private (SimNode Node, Lsn Had)? WhoHadMore(
        SimNode winner,
        (Branch Branch, Lsn End) won,
        (Branch Branch, Lsn End) written
    )
    {
        if (HasTwin(written.Branch, won.Branch))
        {
            return null; // two timelines of one number: no agent can tell them from each other
        }

        if (
            cluster.Etcd.WasRolledBack
            && !written.Branch.Includes(won.Branch, won.End, written.End)
            && !Tells(won.Branch)
        )
        {
            return null; // the store has forgotten where the histories parted
        }

        foreach (var (node, had) in _had)
        {
            // What the leader had not written is a branch that the cluster has left: it does not count, however long it is.
            if (
                node != winner
                && MayLead(node)
                && !won.Branch.Includes(had.Branch, had.End, won.End)
                && written.Branch.Includes(had.Branch, had.End, written.End)
                && cluster.World.Time.Now - _outOfReach.GetValueOrDefault((winner, node), TimeSpan.MinValue / 2)
                    >= Clear
            )
            {
                return (node, had.End);
            }
        }

        return null;
    }

    /// <summary>
    /// Who does not lead, however far it is: a node tagged nofailover, one whose data went back,
    /// and where each synchronous standby has every commit that a client was told of,
    /// one that is none.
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

    /// <summary>That history has another timeline of the number of this one.</summary>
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

    /// <summary>The history in the store has a line for this timeline.</summary>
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

    /// <summary>It has a position to tell, and could lead itself.</summary>
    private bool CanTell(SimNode node) =>
        node
            is {
                IsDown: false,
                Guard.CannotStart: false,
                Agent.Process.IsFrozen: false,
                Host.IsFrozen: false,
                Server: { Faults.DiskHangs: false, Run: { IsInRecovery: true } run }
            }
        && run is { Accepts: true, Postmaster: { IsDead: false, IsFrozen: false }, Backends.IsFrozen: false }
        && cluster.Etcd.AnswersMajorityFrom(node.Name);

    private bool CanAsk(SimNode asks, SimNode tells) =>
        asks is { Host.IsFrozen: false, Agent.Process.IsFrozen: false }
        && cluster.World.Network.IsCalm(asks.Name, tells.Name)
        && cluster.World.Network.IsCalm(tells.Name, asks.Name);
}
