using System.Text.Json;
using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.State.Server;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Server;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Checkers;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Etcd;
using HaAgent.Simulation.Postgres;
using SimServer = HaAgent.Simulation.Postgres.SimPostgresServer;

namespace HaAgent.Simulation.Running;

/// <summary>
/// Creates all invariant checkers, routes the cluster's events to them, and updates the coverage counters.
/// </summary>
internal sealed class InvariantMonitor
{
    private const int LoopDidNotSettleEventId = 1006;
    private const int InternalErrorEventId = 1030;
    private const int WatchFailedEventId = 3103;

    /// <summary>The originator that the servers report for actions of an agent.</summary>
    private const string AgentOriginator = "agent";

    private readonly SimCluster _cluster;
    private readonly SimClient _client;
    private readonly SingleWriterChecker _singleWriter;
    private readonly EarlyTakeoverChecker _takeovers;
    private readonly LeaseDurationChecker _leases;
    private readonly GuardProtocolChecker _guardProtocol;
    private readonly PromotionChecker _promotions;
    private readonly DataRemovalChecker _dataRemoval;
    private readonly HandoverChecker _handovers;
    private readonly SynchronousModeChecker _synchronous;
    private readonly LastStandbyChecker _lastStandby;
    private readonly ElectionChecker _elections;
    private readonly WriteOutcomeChecker _writeOutcomes;
    private readonly TimelineUniquenessChecker _timelines;
    private readonly ReplicaDivergenceChecker _replicaDivergence;
    private readonly LogicalSlotChecker _logicalSlot;
    private readonly SlotLossChecker _slotLoss;
    private readonly BusyLoopChecker _busyLoops;
    private readonly CallbackChecker _callbacks;
    private readonly PrePromoteChecker _prePromote;
    private readonly FailsafePromiseChecker _failsafePromises;
    private readonly FailsafeAvailabilityChecker _failsafeAvailability;
    private readonly FailoverRequestTracker _failovers;
    private readonly PeerReachability _reachability;
    private readonly WriteGateChecker _gate;
    private readonly UndetectableRollbacks _undetectableRollbacks;
    private readonly NewerHistoryChecker _newerHistory;
    private readonly List<(string Node, TimeSpan At)> _recentLockAttempts = [];
    private readonly Dictionary<SimNode, TimeSpan> _promotedAt = [];
    private string? _lastLeader;
    private bool _didLastLockExpire;
    private bool _hasSeenShortTtl;

    public InvariantMonitor(SimCluster cluster)
    {
        _cluster = cluster;
        _client = new(cluster);
        _failovers = new(cluster);
        Truth = new(cluster, _failovers);
        Judge = new(cluster, Truth);
        _singleWriter = new(cluster, Judge);
        _takeovers = new(cluster, Truth, Judge);
        _leases = new(cluster, Judge);
        _guardProtocol = new(cluster, Truth, Judge);
        _failsafePromises = new(cluster, Judge);
        _promotions = new(cluster, Judge, _failsafePromises);
        _dataRemoval = new(cluster);
        _handovers = new(cluster, Judge);
        _synchronous = new(cluster, Truth, Judge);
        _lastStandby = new(cluster);
        _elections = new(cluster, Judge);
        _writeOutcomes = new(cluster, Judge);
        _timelines = new(cluster, Judge);
        _replicaDivergence = new(cluster);
        _logicalSlot = new(cluster);
        _slotLoss = new(cluster, Judge, _elections);
        _busyLoops = new(cluster);
        _callbacks = new(cluster);
        _prePromote = new(cluster);
        _reachability = new(cluster);
        _gate = new(cluster, Truth, Judge, _reachability, _failovers, _elections);
        _undetectableRollbacks = new(cluster, Truth, _synchronous);
        _newerHistory = new(cluster);
        Convergence = new(cluster, Judge);
        Availability = new(cluster, Judge);
        _failsafeAvailability = new(cluster, Judge, Availability);
        WriteRecovery = new(cluster);
        CleanStops = new(cluster);
    }

    public GroundTruth Truth { get; }

    public InvariantJudge Judge { get; }
    public ConvergenceChecker Convergence { get; }
    public AvailabilityChecker Availability { get; }

    public WriteRecoveryChecker WriteRecovery { get; }

    public CleanStopChecker CleanStops { get; }

    public void Count(string counter) => _cluster.World.Count(counter);

    public void Start()
    {
        Truth.Start();
        _client.AboutToWrite += Truth.Sample;
        _client.AboutToWrite += _singleWriter.Check;
        _client.AboutToWrite += _dataRemoval.Sample;
        _client.AboutToWrite += Availability.Sample;
        _client.AboutToWrite += WriteRecovery.Sample;
        _client.AboutToWrite += CleanStops.Sample;
        _client.AboutToWrite += _elections.Sample;
        _client.AboutToWrite += _replicaDivergence.Sample;
        _client.AboutToWrite += _timelines.Sample;
        _client.AboutToWrite += _logicalSlot.Consume;
        _client.AboutToWrite += _slotLoss.Sample;
        _client.AboutToWrite += _failsafeAvailability.Sample;
        _cluster.EventApplied += _failsafePromises.OnEventApplied;
        _cluster.EventApplied += _lastStandby.OnEventApplied;
        _cluster.IterationCompleted += _lastStandby.OnIterationCompleted;
        _cluster.Etcd.KeyChanged += _lastStandby.OnKeyChanged;
        _cluster.Etcd.KeyChanged += OnKeyChanged;
        _cluster.Etcd.Faults.ReplyLost += lost =>
            Count(lost.WasApplied ? "fault reply lost" : "reply lost, nothing applied");
        _cluster.WriteRefused += _writeOutcomes.OnWriteRefused;
        _cluster.IterationCompleted += (node, status) => OnIterationCompleted(node, status.Decision.Reason.Id);
        _cluster.IterationCompleted += (_, status) => CountShortTtl(status);
        _cluster.IterationCompleted += CheckEndOfWait;
        _cluster.IterationCompleted += TrackPrePromote;
        _cluster.IterationCompleted += _callbacks.OnIterationCompleted;
        _cluster.IterationCompleted += _takeovers.OnIterationCompleted;
        _cluster.CallbackRun += _callbacks.OnCallback;
        _cluster.PrePromoteSucceeded += _prePromote.OnPrePromoteSucceeded;
        _cluster.World.Log.AgentEventLogged += OnLogEvent;
        foreach (var node in _cluster.Nodes)
        {
            node.Guard.RecordWritten += (before, after) => _guardProtocol.OnRecordWritten(node, before, after);
            node.Guard.DeadlineSet += (end, lease) => _leases.OnGuardArmed(node, end, lease);
            node.Guard.Fired += () => Availability.OnGuardFired(node);
        }

        SubscribeToServers(_cluster.Postgres);
        SubscribeToRollbacks();

        _client.Start();
    }

    /// <summary>Runs the final checks. The run fails if an essential checker was never invoked.</summary>
    public void Finish()
    {
        Count("histories");
        foreach (var node in _cluster.Nodes)
        {
            if (node.Agent?.ForeignPostStackTrace is { } stack)
            {
                _cluster.Violations.Add("code", $"another thread posted to the event loop of {node}: {stack}");
            }
        }

        long[] checkCounts =
        [
            _singleWriter.CheckCount,
            _promotions.CheckCount,
            _leases.CheckCount,
            _guardProtocol.CheckCount,
            _callbacks.CheckCount,
        ];
        if (checkCounts.Contains(0))
        {
            _cluster.Violations.Add("run", "an essential checker never ran");
        }
    }

    private void SubscribeToServers(SimPostgresEnvironment servers)
    {
        servers.CommitAcknowledged += _handovers.OnCommitAcknowledged;
        servers.CommitAcknowledged += _synchronous.OnCommitAcknowledged;
        servers.CommitAcknowledged += WriteRecovery.OnCommitAcknowledged;
        servers.CommitAcknowledged += CleanStops.OnCommitAcknowledged;
        servers.CommitAcknowledged += _takeovers.OnCommitAcknowledged;
        servers.BecameWritable += OnBecameWritable;
        servers.PromoteIssued += _timelines.OnPromoteIssued;
        servers.PromoteIssued += OnPromoteIssued;
        servers.DeadlineMissed += server =>
            _cluster.Violations.Add("deadline", $"{server.Name} is made writable after its deadline");
        servers.ManualStartOverlooked += server =>
        {
            // During a pause, only a requested restart starts a server, and the operator may be faster than that job.
            if (!_cluster.Config.IsPausedInDcs)
            {
                _cluster.Violations.Add(
                    "resume",
                    $"the agent of {server.Name} starts a server that is already running"
                );
            }
        };
        servers.MissingWalConfirmed += standby =>
        {
            var message = $"{standby.Name} has diverged, and confirms commits that it lacks";
            Judge.Report(new("S4", Symptom.CommitAtRisk, GetNode(standby), message));
        };
        servers.RewindStarted += (target, _) => _dataRemoval.OnDataDestroyed(GetNode(target), "rewound");
        servers.Discarded += (server, _) =>
        {
            if (server.Directory is { HasCreationMarker: false })
            {
                _dataRemoval.OnDataDestroyed(GetNode(server), DataRemovalChecker.Removed);
            }
        };
        servers.StopRequested += (server, mode, originator) =>
        {
            if (server.IsWritable && originator != "operator")
            {
                var description = $"{mode} by the {originator}";
                Availability.OnPrimaryStopped(GetNode(server), description);
                _failsafeAvailability.OnPrimaryStopped(GetNode(server), description);
            }
        };
    }

    private void OnBecameWritable(SimServer server)
    {
        var node = GetNode(server);
        _singleWriter.Check();
        var dataGeneration = server.Directory.Branch!.Generation;
        if (_cluster.Operations.State.Generation is { } current && dataGeneration < current.Number)
        {
            _cluster.Violations.Add("generation", $"{node} became writable with data from before a cutover");
        }

        if (_cluster.Operations.State.IsRevoked(dataGeneration))
        {
            _cluster.Violations.Add("generation", $"{node} became writable with the data of an undone cutover");
        }

        if (_failovers.IsForced(node))
        {
            Truth.OnChosenByOperator(node);
        }

        WriteRecovery.RecordPrimary();
        _slotLoss.OnBecameWritable();
        _promotions.OnBecameWritable(node);
        _elections.OnBecameWritable(node);
        _guardProtocol.OnBecameWritable(node);
        _handovers.OnBecameWritable(node);
        _synchronous.OnBecameWritable(node);
        CleanStops.OnBecameWritable(node);
        _timelines.OnBecameWritable(server);
        if (
            _promotedAt.Remove(node, out var issuedAt)
            && (_cluster.World.Time.Now - issuedAt).TotalSeconds > _cluster.Config.Timing.Ttl
        )
        {
            Count("promotion outlived the ttl");
        }
    }

    private void OnPromoteIssued(SimServer server, string originator)
    {
        var node = GetNode(server);
        if (originator != AgentOriginator)
        {
            Truth.OnChosenByOperator(node);
            return;
        }

        _promotedAt[node] = _cluster.World.Time.Now;
        _promotions.OnPromoteIssued(node);
        _elections.OnPromotionStarted(node);
        _prePromote.OnPromoteIssued(node);
        _guardProtocol.OnPromoteIssued(node);
    }

    private void SubscribeToRollbacks()
    {
        _client.AboutToWrite += _reachability.Sample;
        _client.AboutToWrite += _gate.Sample;
        _client.AboutToWrite += _undetectableRollbacks.Sample;
        _cluster.Etcd.RollingBack += _ => _undetectableRollbacks.OnDcsRollingBack();
        _cluster.WholeDiskReverted += _undetectableRollbacks.OnWholeDiskReverted;
        _cluster.IterationCompleted += (_, status) => _reachability.OnIterationCompleted(status);
        _cluster.IterationCompleted += CheckWriteGate;
        _cluster.Postgres.BecameWritable += server => _gate.OnBecameWritable(GetNode(server));
        _cluster.Postgres.RewindStarted += (target, source) => _newerHistory.OnDataDestroyed(target, source, "rewound");
        _cluster.Postgres.Discarded += CheckDiscard;
    }

    private void CheckEndOfWait(SimNode node, NodeStatus status)
    {
        if (status.Decision is Decision.Wait { Reason.Id: var reason } && Waits.FindEnd(reason) is null)
        {
            _cluster.Violations.Add(
                "rules",
                $"{node} waits for {reason} (rule {status.RuleId}), which has no declared end"
            );
        }
    }

    private void TrackPrePromote(SimNode node, NodeStatus status)
    {
        if (status.Decision is Decision.StartJob { Job: JobSpec.PrePromote })
        {
            _elections.OnPromotionStarted(node);
        }
    }

    private void CheckWriteGate(SimNode node, NodeStatus status)
    {
        if (status.Decision is Decision.StartJob { Job: JobSpec.StartPrimary or JobSpec.Promote } start)
        {
            _gate.OnDecidedToBecomePrimary(node, status, isPromotion: start.Job is JobSpec.Promote);
        }
    }

    private void CheckDiscard(SimServer server, string reason)
    {
        if (
            reason is nameof(DiscardReason.DivergedTimelines) or nameof(DiscardReason.RewindFailed)
            && _cluster.LeaderNode?.Server is { Instance.IsInRecovery: false } leader
        )
        {
            _newerHistory.OnDataDestroyed(server, leader, DataRemovalChecker.Removed);
        }
    }

    private SimNode GetNode(SimServer server) =>
        _cluster.Find(server.Name) ?? throw new InvalidOperationException($"{server.Name} belongs to no node");

    private void OnKeyChanged(KeyChange change)
    {
        if (change.Path == SimCluster.Prefix + "sync")
        {
            _synchronous.OnSyncKeyChanged(change.After?.Value.ToStringUtf8(), change.Cause.Kind);
        }

        if (change.Path != SimCluster.Prefix + "leader")
        {
            return;
        }

        var before = change.Before?.Value.ToStringUtf8() ?? "";
        if (_cluster.Find(before) is { } former && _cluster.Leader != before)
        {
            _slotLoss.OnLockLost(former);
        }

        if (change.After?.Value.ToStringUtf8() is not { Length: > 0 } holder)
        {
            _didLastLockExpire = change.Cause.Kind == KeyChangeCause.LeaseExpiry;
            _elections.OnLockLost(_cluster.Find(before));
            if (change.Cause.Kind == KeyChangeCause.Client && _cluster.Find(before) is { } released)
            {
                _handovers.OnLockReleased(released);
                WriteRecovery.OnLockReleased(released);
            }

            return;
        }

        if (before == holder)
        {
            return;
        }

        // On Kubernetes, the winner replaces the expired lock, so the key is never empty.
        if (_cluster.Find(before) is { } replaced)
        {
            _elections.OnLockLost(replaced);
        }

        _takeovers.OnLockAcquired(before, holder);
        _failovers.OnLockAcquired();
        WriteRecovery.OnLockAcquired(holder);
        _gate.OnLockAcquired(holder);
        if (_cluster.Find(holder) is { } node && change.Cause.Kind == KeyChangeCause.Client)
        {
            OnLockAcquired(node, wasFree: change.Before is null);
        }

        if (holder != _lastLeader)
        {
            Count("leader changes");
            if (_didLastLockExpire)
            {
                Count("leader changes by expiry");
            }
        }

        _lastLeader = holder;
    }

    private void OnLockAcquired(SimNode node, bool wasFree)
    {
        _singleWriter.OnLockAcquired(node);
        _prePromote.OnLockAcquired(node);
        if (_failovers.IsForced(node))
        {
            Truth.OnChosenByOperator(node);
        }

        // The agent's reason can only add a check: the candidate of a switchover may have had to win an election.
        var isNewStandby = node is { Server.Instance.IsInRecovery: true } && node.Name != _lastLeader;
        var isElection = wasFree && isNewStandby && !_failovers.IsCandidate(node);
        if (isElection || node.LastReason == ElectionChecker.ElectionReason)
        {
            Truth.OnElected(node);
            _handovers.OnElected(node, ReadLeaderLsn());
            _elections.OnElected(node);
            _synchronous.OnElected(node);
            _slotLoss.OnElected(node);
        }
    }

    private void OnIterationCompleted(SimNode node, ReasonId reason)
    {
        _busyLoops.OnIterationCompleted(node);
        if (reason != ElectionChecker.ElectionReason)
        {
            return;
        }

        var now = _cluster.World.Time.Now;
        _recentLockAttempts.RemoveAll(attempt => now - attempt.At > TimeSpan.FromMilliseconds(50));
        if (_recentLockAttempts.Exists(attempt => attempt.Node != node.Name))
        {
            Count("two candidates raced within 50 ms");
        }

        _recentLockAttempts.Add((node.Name, now));
    }

    private void CountShortTtl(NodeStatus status)
    {
        if (!_hasSeenShortTtl && status.Settings.Ttl.TotalSeconds < ClusterPlan.PatroniMinimumTtl)
        {
            _hasSeenShortTtl = true;
            Count("short ttl in effect");
        }
    }

    private void OnLogEvent(string node, int id, Func<string> formatMessage)
    {
        _busyLoops.OnLogEvent(node, id);
        if (id is LoopDidNotSettleEventId or InternalErrorEventId)
        {
            _cluster.Violations.Add("rules", $"{node}: {formatMessage()}");
        }

        if (id == WatchFailedEventId)
        {
            _cluster.Violations.Add("code", $"{node}: {formatMessage()}");
        }
    }

    private long? ReadLeaderLsn()
    {
        if (_cluster.Etcd.Find(SimCluster.Prefix + "status") is not { } stored)
        {
            return null;
        }

        using var status = JsonDocument.Parse(stored.Value);
        return status.RootElement.TryGetProperty("optime", out var optime) ? optime.GetInt64() : null;
    }
}
