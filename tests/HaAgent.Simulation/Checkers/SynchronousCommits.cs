using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>S4 in a cluster that runs: what a client was told of after a standby had confirmed it is in every later primary.</summary>
/// <remarks>A loss takes bad luck besides a fault. So the rules that prevent it are checked as well: each time when they matter.</remarks>
internal sealed class SynchronousCommits
{
    private readonly SimCluster _cluster;
    private readonly Exceptions _exceptions;
    private readonly ManualFailovers _failovers;
    private readonly PromisedCommits _promised;
    private readonly List<Ack> _acks = [];
    private readonly Dictionary<SimAgent, ImmutableDictionary<NodeName, PeerReading>> _heard = [];
    private StoredSync? _sync;
    private Ack? _last;
    private string? _lastPrimary;

    public SynchronousCommits(SimCluster cluster, Exceptions exceptions, ManualFailovers failovers)
    {
        _failovers = failovers;
        (_cluster, _exceptions, _promised) = (cluster, exceptions, new(cluster.Violations));
        cluster.Happened += (agent, _, state) => _heard[agent] = state.Peers.Answers;
    }

    /// <summary>
    /// An operator has said who leads, whatever it lacks, or that nobody is bound; or the store broke its word.
    /// </summary>
    private bool IsExcused =>
        _exceptions.ExcuseTwoWriters || _cluster.SynchronousModeEnded || _cluster.Synchronous.Mode == "off";

    /// <summary><c>/sync</c> as a leader last wrote it, even if the DCS has lost that since.</summary>
    public StoredSync? LastSync { get; private set; }

    /// <summary>Releases the agents from the promise for some commits.</summary>
    /// <returns>Whether any commit matched.</returns>
    public bool Forget(Func<Ack, bool> isExcused) => _promised.Forget(commit => isExcused(_acks[(int)commit.Id]));

    public void Acknowledged(Ack ack)
    {
        if (_cluster.Leader != ack.Server.Name && !HasLostItsKeyUnawares(ack.Server))
        {
            return; // a second writer is judged elsewhere, and where it is excused, such as on a host that was frozen, it can promise nothing
        }

        if (ack.Durable > 0)
        {
            _cluster.World.Count("commit waited for a standby");
            _promised.Acknowledged(new(_acks.Count, Promised: true));
            _acks.Add(ack);
        }

        NoteWhoCaughtUp(ack);
        _last = ack;
        CheckWhoMayBeElected();
    }

    /// <summary>The key <c>/sync</c> was written or deleted.</summary>
    public void Written(string? value, ChangeCause cause)
    {
        _cluster.World.Journal.Write("etcd", $"/sync is {value ?? "gone"}");
        if (cause == ChangeCause.Rollback)
        {
            _sync = null; // no election may go by it, so only an actual loss is judged until a leader writes it
            return;
        }

        _sync = LastSync = value is null ? null : StoredSync.Read(value);
        CheckWhoMayBeElected();
    }

    /// <summary>A node that did not hold the leader key has got it.</summary>
    public void Granted(SimNode winner)
    {
        if (_failovers.IsForced(winner))
        {
            _promised.Forget(); // the operator insists
        }

        if (
            winner.LastReason != Races.Race
            || winner.Agent is not { } agent
            || _sync is not { } sync
            || sync.Leader == winner.Name
            || IsExcused
            || _exceptions.IsLockUnreliable
        )
        {
            return;
        }

        var seen = _heard[agent]
            .Values.Where(reading => reading.Answer is PeerAnswer.Answered { Position.IsKnown: true })
            .Select(reading => reading.Name.Value)
            .Append(winner.Name)
            .ToHashSet();
        if (!seen.Contains(sync.Leader) && winner.Name != _lastPrimary) // who led has everything, whether it could write its name into /sync or not
        {
            _cluster.World.Count("elections by synchronous standbys judged");
            _promised.Promoted(
                winner.Name,
                sync.Standbys.Length == 0
                    ? new(new HashSet<string> { sync.Leader }, 1)
                    : new(sync.Standbys.ToHashSet(), sync.Standbys.Length - sync.Quorum),
                seen
            );
        }
    }

    public void BecameWritable(SimNode node)
    {
        _lastPrimary = _cluster.Leader == node.Name ? node.Name : _lastPrimary;
        if (IsExcused || _failovers.IsForced(node))
        {
            _promised.Forget();
            return;
        }

        if (_cluster.Leader != node.Name)
        {
            return; // it has no right to be writable: that is for others to judge
        }

        // Where nobody has it any more, all directories that had it are lost: more than one standby was to outlive.
        Forget(ack => !_cluster.Nodes.Any(other => other.Server.Contains(ack)));
        _promised.BecamePrimary(node.Name, commit => node.Server.Contains(_acks[(int)commit.Id]));
    }

    /// <summary>
    /// A rollback or an edit of the leader key does not release the running primary from its promise.
    /// </summary>
    private bool HasLostItsKeyUnawares(Postgres.SimServer server) =>
        server.Name == _lastPrimary
        && _exceptions.IsLockUnreliable
        && !_exceptions.ExcuseTwoWriters
        && _cluster.Find(server.Name) is { HasJustThawed: false, IsUnwatched: false };

    private void NoteWhoCaughtUp(Ack ack)
    {
        foreach (var node in _cluster.Nodes)
        {
            var directory = node.Server.Directory;
            directory.WentBack = directory.WentBack && !directory.Contains(_last ?? ack);
        }
    }

    /// <summary>Each set of members that could elect a leader at this moment has one with the last commit that a client was told of.</summary>
    private void CheckWhoMayBeElected()
    {
        if (_sync is not { } sync || _last is not { } ack || sync.Leader != ack.Server.Name || IsExcused)
        {
            return;
        }

        // The leader cannot know at once that a standby went back. That standby itself must stay out of elections.
        var lacking = sync
            .Standbys.Where(name =>
                _cluster.Find(name)?.Server is { Run.IsInRecovery: true, Directory.WentBack: false } standby
                && !standby.Contains(ack)
            )
            .ToArray();
        if (lacking.Length > sync.Quorum)
        {
            _cluster.Violations.Add(
                "S4",
                $"/sync lets {string.Join(" or ", lacking)} lead after {sync.Leader}, which lack its last commit (quorum {sync.Quorum})"
            );
        }
    }
}
