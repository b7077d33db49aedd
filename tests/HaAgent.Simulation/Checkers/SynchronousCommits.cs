using System.Collections.Immutable;
using HaAgent.Core.Election;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Applies invariant S4 to a running cluster: every later primary has each synchronously acknowledged commit.
/// </summary>
/// <remarks>
/// A bug causes an actual loss only with unlucky timing, so this class also checks the <c>/sync</c> key and the
/// election rules that prevent the loss.
/// </remarks>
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
        _cluster = cluster;
        _exceptions = exceptions;
        _promised = new PromisedCommits(cluster.Violations);
        cluster.Happened += (agent, _, state) => _heard[agent] = state.Peers.Answers;
    }

    /// <summary>
    /// True if S4 is not guaranteed: two writers are allowed, or synchronous mode is or was turned off.
    /// </summary>
    private bool IsExcused =>
        _exceptions.ExcuseTwoWriters || _cluster.SynchronousModeEnded || _cluster.Synchronous.Mode == "off";

    /// <summary><c>/sync</c> as a leader last wrote it, even if the DCS has lost that since.</summary>
    public StoredSync? LastSync { get; private set; }

    /// <summary>Stops checking the commits that match <paramref name="isExcused"/>.</summary>
    /// <returns>True if any commit matched.</returns>
    public bool Forget(Func<Ack, bool> isExcused) => _promised.Forget(commit => isExcused(_acks[(int)commit.Id]));

    public void Acknowledged(Ack ack)
    {
        if (_cluster.Leader != ack.Server.Name && !HasLostItsKeyUnawares(ack.Server))
        {
            return; // S1 covers a second writer. Where one is allowed, its commits are not guaranteed.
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

    /// <summary>Called when the <c>/sync</c> key is written or deleted.</summary>
    public void Written(string? value, ChangeCause cause)
    {
        _cluster.World.Journal.Write("etcd", $"/sync is {value ?? "deleted"}");
        if (cause == ChangeCause.Rollback)
        {
            // No election may use this value. Until a leader writes the key again, check only for actual losses.
            _sync = null;
            return;
        }

        _sync = LastSync = value is null ? null : StoredSync.Read(value);
        CheckWhoMayBeElected();
    }

    /// <summary>Called when a node acquires the leader lock that it did not hold before.</summary>
    public void Granted(SimNode winner)
    {
        if (_failovers.IsForced(winner))
        {
            _promised.Forget(); // In a manual failover, the operator accepts data loss.
        }

        if (winner.LastReason != Races.Race || IsExcused || _exceptions.IsLockUnreliable)
        {
            return;
        }

        if (winner.Agent is not { } agent || _sync is not { } sync || sync.Leader == winner.Name)
        {
            return;
        }

        var seen = _heard[agent]
            .Values.Where(reading => reading.Answer is PeerAnswer.Answered { Position.IsKnown: true })
            .Select(reading => reading.Name.Value)
            .Append(winner.Name)
            .ToHashSet();
        // The former primary has every commit, even if it could not write its name to /sync.
        if (!seen.Contains(sync.Leader) && winner.Name != _lastPrimary)
        {
            _cluster.World.Count("synchronous elections checked");
            var quorum =
                sync.Standbys.Length == 0
                    ? new CommitQuorum(new HashSet<string> { sync.Leader }, Confirmations: 1)
                    : new CommitQuorum(sync.Standbys.ToHashSet(), sync.Standbys.Length - sync.Quorum);
            _promised.Promoted(winner.Name, quorum, seen);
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
            return; // S3 covers a server that becomes writable without the lock.
        }

        // Ignore a commit if faults destroyed every copy of it. That exceeds what synchronous replication tolerates.
        Forget(ack => !_cluster.Nodes.Any(other => other.Server.Contains(ack)));
        _promised.BecamePrimary(node.Name, commit => node.Server.Contains(_acks[(int)commit.Id]));
    }

    /// <summary>
    /// After a rollback or an edit of the leader key, the running primary's commits are still guaranteed.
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

    /// <summary>
    /// Checks that every set of standbys that could elect a leader now includes one with the last acknowledged commit.
    /// </summary>
    private void CheckWhoMayBeElected()
    {
        if (_sync is not { } sync || _last is not { } ack || sync.Leader != ack.Server.Name || IsExcused)
        {
            return;
        }

        // The leader cannot know immediately that a standby was reverted. That standby must abstain on its own.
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
                $"/sync (quorum {sync.Quorum}) allows the election of {string.Join(" or ", lacking)} "
                    + $"without the last commit of {sync.Leader}"
            );
        }
    }
}
