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
    private readonly GroundTruth _truth;
    private readonly InvariantJudge _judge;
    private readonly List<CommitAck> _commits = [];
    private readonly Dictionary<SimAgent, ImmutableDictionary<NodeName, PeerReading>> _peerReadings = [];
    private SyncKeyValue? _sync;
    private CommitAck? _lastAck;
    private string? _lastPrimary;
    private SimNode? _lastChecked;

    public SynchronousModeChecker(SimCluster cluster, GroundTruth truth, InvariantJudge judge)
    {
        _cluster = cluster;
        _truth = truth;
        _judge = judge;
        cluster.EventApplied += (agent, _, state) => _peerReadings[agent] = state.Peers.Readings;
    }

    /// <summary>
    /// The value that a leader last wrote to <c>/sync</c>, even if a DCS rollback has undone the write.
    /// </summary>
    public SyncKeyValue? LastSync { get; private set; }

    public void OnCommitAcknowledged(CommitAck ack)
    {
        if (ack.StandbyConfirmations > 0)
        {
            _cluster.World.Count("commit waited for a standby");
            _commits.Add(ack);
        }

        if (_cluster.LeaderNode is not { } leader || leader.Server != ack.Server)
        {
            _lastChecked = null; // The leader must have this commit too.
            return;
        }

        // A server that is already writable can become the leader, for example in a pause.
        if (leader != _lastChecked)
        {
            CheckCommitsOf(leader);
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

    /// <summary>Checks that the winner polled enough standbys to have seen every synchronous commit.</summary>
    public void OnElected(SimNode winner)
    {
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
            if (!quorum.IsCoveredBy(polled))
            {
                var names = string.Join(", ", polled.Order(StringComparer.Ordinal));
                var message =
                    $"{winner} was elected after polling {names}, but the others could have confirmed a commit";
                _judge.Report(new("S4", Symptom.CommitAtRisk, winner, message));
            }
        }
    }

    public void OnBecameWritable(SimNode node)
    {
        _lastPrimary = _cluster.Leader == node.Name ? node.Name : _lastPrimary;
        _lastChecked = null;

        if (_cluster.Leader != node.Name)
        {
            return; // Invariant S3 checks for a server that becomes writable without the lock.
        }

        // A deposed leader that is cut off may restart its server under its old lease, and an operator may have put its
        // name into the leader key. It must then acknowledge no commit, so it is checked when it does.
        if (!_truth.Has(node, Circumstance.Deposed))
        {
            CheckCommitsOf(node);
        }
    }

    private void CheckCommitsOf(SimNode node)
    {
        _lastChecked = node;

        // A restore discards the commits after its target.
        var restoredIn = node.Server.Directory.Branch!.RestoredIn;
        foreach (var lost in _commits.Where(ack => ack.Branch.Generation >= restoredIn && !node.Server.Contains(ack)))
        {
            var message = $"{node} is primary without the synchronous commit of {lost.Server.Name} at {lost.Lsn}";
            _judge.Report(new("S4", Symptom.LostCommit, node, message) { Commit = lost });
        }

        _commits.RemoveAll(ack => !node.Server.Contains(ack));
    }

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
        if (_sync is not { } sync || _lastAck is not { } ack || sync.Leader != ack.Server.Name)
        {
            return;
        }

        // CheckCommitsOf judges a commit that the leader itself has lost. No choice of standbys can protect it.
        if (!ack.Server.Contains(ack))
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
            var message =
                $"/sync (quorum {sync.Quorum}) allows the election of {string.Join(" or ", lacking)} "
                + $"without the last commit of {sync.Leader}";
            _judge.Report(new("S4", Symptom.CommitAtRisk, _cluster.Find(sync.Leader)!, message) { Commit = ack });
        }
    }
}
