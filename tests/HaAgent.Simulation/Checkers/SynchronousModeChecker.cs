using System.Collections.Immutable;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Applies invariant S4 to a running cluster: a synchronously acknowledged commit is present on every later primary.
/// </summary>
/// <remarks>
/// A bug causes an actual loss only with unlucky timing, so this class also checks the <c>/sync</c> key and the
/// election rules that prevent the loss.
/// </remarks>
internal sealed class SynchronousModeChecker
{
    private readonly SimCluster _cluster;
    private readonly InvariantExemptions _exemptions;
    private readonly FailoverRequestTracker _failovers;
    private readonly CommitDurabilityChecker _durability;
    private readonly List<CommitAck> _acks = [];
    private readonly Dictionary<SimAgent, ImmutableDictionary<NodeName, PeerReading>> _peerReadings = [];
    private SyncKeyValue? _sync;
    private CommitAck? _lastAck;
    private string? _lastPrimary;

    public SynchronousModeChecker(SimCluster cluster, InvariantExemptions exemptions, FailoverRequestTracker failovers)
    {
        _failovers = failovers;
        _cluster = cluster;
        _exemptions = exemptions;
        _durability = new CommitDurabilityChecker(cluster.Violations);
        cluster.EventApplied += (agent, _, state) => _peerReadings[agent] = state.Peers.Readings;
    }

    /// <summary>
    /// True if S4 is not guaranteed: two writers are allowed, or synchronous mode is or was turned off.
    /// </summary>
    private bool IsExempt =>
        _exemptions.AreTwoWritersAllowed || _cluster.WasSynchronousModeDisabled || _cluster.Synchronous.Mode == "off";

    /// <summary>
    /// The value that a leader last wrote to <c>/sync</c>, even if a DCS rollback has undone the write.
    /// </summary>
    public SyncKeyValue? LastSync { get; private set; }

    /// <summary>Stops checking the commits that match <paramref name="isExempt"/>.</summary>
    /// <returns>True if any commit matched.</returns>
    public bool Forget(Func<CommitAck, bool> isExempt) => _durability.Forget(commit => isExempt(_acks[(int)commit.Id]));

    public void OnCommitAcknowledged(CommitAck ack)
    {
        var isDeposed = _cluster.Find(ack.Server.Name) is { } node && _exemptions.IsDeposed(node);
        if (_cluster.Leader != ack.Server.Name && !isDeposed && !HasLostLockUnknowingly(ack.Server))
        {
            return; // Invariant S1 checks for a second writer. If one is allowed, its commits may be lost.
        }

        if (_cluster.LeaderNode is { } leader && leader.Server == ack.Server && _exemptions.WasDeposed(leader))
        {
            CheckCommitsOf(leader);
        }

        if (ack.StandbyConfirmations > 0)
        {
            _cluster.World.Count("commit waited for a standby");
            _durability.OnCommitAcknowledged(new(_acks.Count, IsSynchronous: true));
            _acks.Add(ack);
        }

        ClearRevertedFlags(ack);
        _lastAck = ack;
        CheckElectableStandbys();
    }

    /// <summary>Called when the <c>/sync</c> key is written or deleted.</summary>
    public void OnSyncKeyChanged(string? value, KeyChangeCause cause)
    {
        _cluster.World.Log.Write("etcd", $"/sync is {value ?? "deleted"}");
        if (cause == KeyChangeCause.Rollback)
        {
            // No election may use this value. Until a leader writes the key again, check only for actual losses.
            _sync = null;
            return;
        }

        _sync = LastSync = value is null ? null : SyncKeyValue.Parse(value);
        CheckElectableStandbys();
    }

    /// <summary>Called when a node that did not hold the leader lock acquires it.</summary>
    public void OnLockAcquired(SimNode winner)
    {
        if (_failovers.IsForced(winner))
        {
            _durability.Forget(); // In a manual failover, the operator accepts data loss.
        }

        if (winner.LastReason != ElectionChecker.ElectionReason || IsExempt || _exemptions.IsLockUnreliable)
        {
            return;
        }

        if (winner.Agent is not { } agent || _sync is not { } sync || sync.Leader == winner.Name)
        {
            return;
        }

        var polled = _peerReadings[agent]
            .Values.Where(reading => reading.Response is PeerResponse.Answered { Position.IsKnown: true })
            .Select(reading => reading.Name.Value)
            .Append(winner.Name)
            .ToHashSet();
        // The former primary has every commit, even if it could not write its name to /sync.
        // If it has published its final LSN, only the check for an actual loss applies.
        if (!polled.Contains(sync.Leader) && winner.Name != _lastPrimary && !IsFinalLsnPublished())
        {
            _cluster.World.Count("synchronous elections checked");
            var quorum =
                sync.Standbys.Length == 0
                    ? new CommitQuorum(new HashSet<string> { sync.Leader }, Confirmations: 1)
                    : new CommitQuorum(sync.Standbys.ToHashSet(), sync.Standbys.Length - sync.Quorum);
            _durability.OnElected(winner.Name, quorum, polled);
        }
    }

    public void OnBecameWritable(SimNode node)
    {
        _lastPrimary = _cluster.Leader == node.Name ? node.Name : _lastPrimary;
        if (IsExempt || _failovers.IsForced(node))
        {
            _durability.Forget();
            return;
        }

        if (_cluster.Leader != node.Name)
        {
            return; // Invariant S3 checks for a server that becomes writable without the lock.
        }

        // A deposed leader that is cut off may restart its server under its old lease, and an operator may have put its
        // name into the leader key. It must then acknowledge no commit, so it is checked when it does.
        if (!_exemptions.WasDeposed(node))
        {
            CheckCommitsOf(node);
        }
    }

    private void CheckCommitsOf(SimNode node)
    {
        if (IsExempt)
        {
            return;
        }

        // A restore discards the commits after its target.
        Forget(ack => ack.Branch.Generation < node.Server.Directory.Branch!.RestoredIn && !node.Server.Contains(ack));

        // Ignore a commit if faults destroyed every copy of it. That exceeds what synchronous replication tolerates.
        Forget(ack => !_cluster.Nodes.Any(other => other.Server.Contains(ack)));
        _durability.OnBecamePrimary(node.Name, commit => node.Server.Contains(_acks[(int)commit.Id]));
    }

    /// <summary>
    /// Returns true if the server is the running primary and has lost the lock through a DCS rollback or an edit of the
    /// leader key. Its commits are still guaranteed.
    /// </summary>
    private bool HasLostLockUnknowingly(Postgres.SimPostgresServer server) =>
        server.Name == _lastPrimary
        && _exemptions.IsLockUnreliable
        && !_exemptions.AreTwoWritersAllowed
        && _cluster.Find(server.Name) is { HasJustThawed: false, IsUnguarded: false };

    private bool IsFinalLsnPublished() =>
        _cluster.Etcd.Find(SimCluster.Prefix + "status") is { } status
        && status.Value.Contains(StatusRecord.FinalTimelineField, StringComparison.Ordinal);

    private void ClearRevertedFlags(CommitAck ack)
    {
        foreach (var node in _cluster.Nodes)
        {
            var directory = node.Server.Directory;
            directory.IsReverted &= directory.DamagedAt is not null || !directory.Contains(_lastAck ?? ack);
        }
    }

    /// <summary>
    /// Checks that every set of standbys that could elect a leader now includes a standby with the last acknowledged
    /// commit.
    /// </summary>
    private void CheckElectableStandbys()
    {
        if (_sync is not { } sync || _lastAck is not { } ack || sync.Leader != ack.Server.Name || IsExempt)
        {
            return;
        }

        // Ignore a standby whose disk was reverted. The leader cannot know of the revert immediately, so that standby
        // must abstain from the election on its own.
        var lacking = sync
            .Standbys.Where(name =>
                _cluster.Find(name)?.Server is { Instance.IsInRecovery: true, Directory.IsReverted: false } standby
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
