using System.Collections.Immutable;
using System.Text.Json;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>S4 in a cluster that runs: what a client was told of after a standby had confirmed it is in every later primary.</summary>
/// <remarks>A loss takes bad luck besides a fault. So the rules that prevent it are checked as well: each time when they matter.</remarks>
internal sealed class SynchronousCommits
{
    private readonly SimCluster _cluster;
    private readonly Exceptions _exceptions;
    private readonly PromisedCommits _promised;
    private readonly List<Ack> _acks = [];
    private readonly Dictionary<SimAgent, ImmutableDictionary<NodeName, PeerReading>> _heard = [];
    private StoredSync? _sync;
    private Ack? _last;
    private string? _lastPrimary;

    public SynchronousCommits(SimCluster cluster, Exceptions exceptions)
    {
        (_cluster, _exceptions, _promised) = (cluster, exceptions, new(cluster.Violations));
        cluster.Happened += (agent, _, state) => _heard[agent] = state.Peers.Answers;
    }

    /// <summary>An operator has said who leads, whatever it lacks, or that nobody is bound; or the store broke its word, or forgot who may lead.</summary>
    private bool IsExcused => _cluster.Etcd.WasWiped || _exceptions.ExcuseTwoWriters || _cluster.LeaderWasNamedByHand || _cluster.SynchronousModeEnded || _cluster.Synchronous.Mode == "off";

    public void Acknowledged(Ack ack)
    {
        if (_cluster.Leader != ack.Server.Name)
        {
            return; // a second writer is judged elsewhere, and where it is excused, such as on a host that was frozen, it can promise nothing
        }

        if (ack.Durable > 0)
        {
            _cluster.World.Count("commit waited for a standby");
            _promised.Acknowledged(new(_acks.Count, Promised: true));
            _acks.Add(ack);
        }

        _last = ack;
        CheckWhoMayBeElected();
    }

    /// <summary>The key <c>/sync</c> was written or deleted.</summary>
    public void Written(string? value)
    {
        _cluster.World.Journal.Write("etcd", $"/sync is {value ?? "gone"}");
        _sync = value is null ? null : StoredSync.Read(value);
        CheckWhoMayBeElected();
    }

    /// <summary>A node that did not hold the leader key has got it.</summary>
    public void Granted(SimNode winner)
    {
        if (winner.LastReason == ReasonId.RequestedCandidate && IsFailoverByHand())
        {
            _promised.Forget(); // the operator insists
        }

        if (winner.LastReason != Races.Race || winner.Agent is not { } agent || _sync is not { } sync || sync.Leader == winner.Name || IsExcused)
        {
            return;
        }

        var seen = _heard[agent].Values.Where(reading => reading.Answer is PeerAnswer.Answered { Position.IsKnown: true }).Select(reading => reading.Name.Value)
            .Append(winner.Name).ToHashSet();
        if (!seen.Contains(sync.Leader) && winner.Name != _lastPrimary) // who led has everything, whether it could write its name into /sync or not
        {
            _cluster.World.Count("elections by synchronous standbys judged");
            _promised.Promoted(
                winner.Name,
                sync.Standbys.Length == 0 ? new(new HashSet<string> { sync.Leader }, 1) : new(sync.Standbys.ToHashSet(), sync.Standbys.Length - sync.Quorum),
                seen);
        }
    }

    public void BecameWritable(SimNode node)
    {
        _lastPrimary = _cluster.Leader == node.Name ? node.Name : _lastPrimary;
        if (IsExcused || _cluster.Nodes.Any(other => other.Server.Directory.CameBack))
        {
            _promised.Forget(); // or a volume came back with old data: a disk that forgets what it has confirmed is out of any protection
            return;
        }

        if (_cluster.Leader != node.Name)
        {
            return; // it has no right to be writable: that is for others to judge
        }

        // Where nobody has it any more, all directories that had it are lost: more than one standby was to outlive.
        _promised.BecamePrimary(node.Name, commit => node.Server.Contains(_acks[(int)commit.Id]) || !_cluster.Nodes.Any(other => other.Server.Contains(_acks[(int)commit.Id])));
    }

    private bool IsFailoverByHand()
    {
        if (_cluster.Etcd.Find(SimCluster.Prefix + "failover") is not { } stored)
        {
            return false;
        }

        using var request = JsonDocument.Parse(stored.Value);
        return !request.RootElement.TryGetProperty("leader", out _);
    }

    /// <summary>Each set of members that could elect a leader at this moment has one with the last commit that a client was told of.</summary>
    private void CheckWhoMayBeElected()
    {
        if (_sync is not { } sync || _last is not { } ack || sync.Leader != ack.Server.Name || IsExcused)
        {
            return;
        }

        var lacking = sync.Standbys.Where(name => _cluster.Find(name)?.Server is { Run.IsInRecovery: true } standby && !standby.Contains(ack)).ToArray();
        if (lacking.Length > sync.Quorum)
        {
            _cluster.Violations.Add("S4", $"/sync lets {string.Join(" or ", lacking)} lead after {sync.Leader}, which lack its last commit (quorum {sync.Quorum})");
        }
    }
}
