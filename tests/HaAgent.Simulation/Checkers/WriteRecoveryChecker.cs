using HaAgent.Guard.Deadlines;
using HaAgent.Model.Values;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks invariant L2: even if faults never end, writes resume within a bound as long as a healthy member may safely
/// lead and reaches a majority of the DCS.
/// </summary>
/// <remarks>
/// Only the simulated state and the documented settings decide who may lead. An agent's own assessment would excuse
/// exactly the waits that this invariant is meant to find.
/// </remarks>
internal sealed class WriteRecoveryChecker(SimCluster cluster)
{
    /// <summary>The coverage counter for outages that ended although a permanent fault had caused them.</summary>
    public const string Resumed = "writes resumed despite a permanent fault";

    /// <summary>The coverage counter for histories that end in an outage to which L2 does not apply.</summary>
    public const string NoCandidate = "permanent faults left no member that may lead";

    /// <summary>Covers polls that time out, a crash recovery, the scripts and a promotion.</summary>
    private const int TakeoverSeconds = 15;

    /// <summary>Clients write at least every 200 ms, so a longer gap is an outage.</summary>
    private static readonly TimeSpan MinOutage = TimeSpan.FromSeconds(1);

    /// <summary>The default of <c>haagent.min_failover_interval</c>.</summary>
    private static readonly TimeSpan MinFailoverInterval = TimeSpan.FromMinutes(5);

    private string? _lastLeader;
    private (SimNode Node, TimeSpan At)? _lastStepDown;
    private SimNode? _lastPrimary;
    private WalPosition _primaryPosition;
    private TimeSpan _servedAt;
    private TimeSpan _sampledAt;
    private TimeSpan _waited;
    private bool _isChecking;

    /// <summary>Whether a start as primary has hung in this outage. Its node must let the lease expire.</summary>
    private bool _wasStartBlocked;

    /// <summary>True if a server that accepts new connections has just acknowledged a commit.</summary>
    public bool IsServing => Now - _servedAt < MinOutage;

    /// <summary>The longest outage that is allowed after the last fault.</summary>
    /// <remarks>
    /// One timeout detects the failure of the leader. An impaired standby can cost a second one, for example while
    /// the election yields to a better candidate that cannot reach the DCS. So can failsafe promises.
    /// </remarks>
    public TimeSpan Bound =>
        ((1 + (HasImpairedStandby() ? 1 : 0) + (MayOutliveLease || _wasStartBlocked ? 1 : 0)) * Timeout)
        + TimeSpan.FromSeconds(cluster.Config.CommittedTiming.LoopWait + cluster.Plan.RaceBackoff + TakeoverSeconds);

    /// <summary>The longest of the lease expiry, <c>unwritable_timeout</c> and the timeouts for stalls.</summary>
    private TimeSpan Timeout =>
        cluster.Plan.LeaseTerms.GetExpiry(TimeSpan.FromSeconds(Math.Max(cluster.Config.CommittedTiming.Ttl, 10)));

    private TimeSpan Now => cluster.World.Time.Now;

    /// <summary>Restarts the bound. The first call starts the check.</summary>
    public void OnFault()
    {
        _isChecking = true;
        _waited = TimeSpan.Zero;
    }

    public void OnLockAcquired(string holder) => _lastLeader = holder;

    public void OnLockReleased(SimNode node)
    {
        if (node.Server.Faults.HasDiskFault)
        {
            _lastStepDown = (node, Now);
        }
    }

    public void OnCommitAcknowledged(CommitAck ack)
    {
        if (ack.Server.Instance is not { CanServeNewConnections: true })
        {
            return;
        }

        if (_isChecking && !IsServing)
        {
            cluster.World.Count(Resumed);
        }

        _servedAt = Now;
        _waited = TimeSpan.Zero;
        _wasStartBlocked = false;
    }

    /// <summary>Records the primary and its WAL position. Also called when a server becomes writable.</summary>
    public void RecordPrimary()
    {
        if (cluster.LeaderNode is { Server.Instance.IsInRecovery: false } primary)
        {
            _lastPrimary = primary;
            _primaryPosition = primary.Server.Directory.WalEnd;
        }
    }

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        var elapsed = Now - _sampledAt;
        _sampledAt = Now;
        RecordPrimary();
        if (!_isChecking || IsServing || IsWaitingForPostgres() || IsStrictPrimaryIsolated() || IsStepDownTooSoon())
        {
            return;
        }

        _wasStartBlocked |=
            cluster.LeaderNode is { Server.Faults.IsDiskHung: true } leader
            && !leader.Server.HasProcesses
            && leader.Guard.State != DeadlineState.Disarmed;
        var candidate = FindCandidate();
        _waited = candidate is null ? TimeSpan.Zero : _waited + elapsed;
        if (_waited > Bound)
        {
            var rules = cluster.Nodes.Select(node => $"{node} {node.Agent?.StatusCache.Latest?.RuleId ?? "no agent"}");
            cluster.Violations.Add(
                "L2",
                $"no writes for {Bound.TotalSeconds:0} s although {candidate} may lead ({string.Join(", ", rules)})"
            );
        }
    }

    /// <summary>Returns a healthy member that may safely lead, or null if there is none.</summary>
    public SimNode? FindCandidate() => cluster.Nodes.FirstOrDefault(node => IsHealthy(node) && MayLead(node));

    /// <summary>
    /// Returns true while commits wait for work whose duration depends on the amount of data: a checkpoint that delays
    /// the end of synchronous replication, or the repair of a standby in strict mode.
    /// </summary>
    private bool IsWaitingForPostgres() =>
        cluster.LeaderNode?.Server is { IsWritable: true } server
        && server.Instance is { CanServeNewConnections: true } primary
        && (
            !primary.SyncRep.IsCheckpointerIdle
            || (IsStrict && cluster.Nodes.Any(node => IsHealthy(node) && node.Server.Tool is not null))
        );

    /// <summary>A leader with a faulty disk yields to a member that it cannot poll only once per interval.</summary>
    private bool IsStepDownTooSoon() =>
        _lastStepDown is var (leader, at)
        && leader == cluster.LeaderNode
        && leader.Server.Faults.HasDiskFault
        && Now - at < MinFailoverInterval
        && !GetConnectedPeers(leader).Any(peer => IsHealthy(peer) && peer.Host.AcceptsRestRequests);

    private bool HasImpairedStandby() =>
        cluster.Nodes.Any(node => node != _lastPrimary && !(IsHealthy(node) && CanBePolled(node)));

    private bool CanBePolled(SimNode node) =>
        node.Host.AcceptsRestRequests
        && cluster
            .Nodes.Where(peer => !peer.IsDown && cluster.Etcd.IsQuorumReachableFrom(peer.Name))
            .All(peer => cluster.World.Network.AreConnected(peer.Name, node.Name));

    /// <summary>Without responses from the DCS, a primary may still collect promises, or renew its lease.</summary>
    private bool MayOutliveLease =>
        _lastPrimary is { } primary
        && !cluster.Etcd.IsQuorumReachableFrom(primary.Name)
        && (
            cluster.Config.IsFailsafe
            || cluster.EtcdHosts.Any(host =>
                host.Name != primary.Name && cluster.World.Network.CanReach(primary.Name, host.Name)
            )
        );

    /// <summary>An operator must decide, because the primary cannot know whether the others are connected.</summary>
    private bool IsStrictPrimaryIsolated() =>
        IsStrict
        && cluster.LeaderNode is { Server.Instance.IsServingPrimary: true } leader
        && IsHealthy(leader)
        && !ReachesPossibleSyncStandby(leader);

    private bool ReachesPossibleSyncStandby(SimNode node) =>
        GetConnectedPeers(node).Any(peer => IsHealthy(peer) && cluster.Plan.MayBeSynchronous(peer.Name, node.Name));

    private bool IsStrict => cluster.Config.Synchronous is { Mode: not "off", IsStrict: true };

    /// <remarks>The state of the server's processes is irrelevant, because the agent can restart them.</remarks>
    private bool IsHealthy(SimNode node)
    {
        var canRunAgent = !node.IsDown && !node.IsRestartDisabled && !node.IsAgentFrozen;
        var canRunServer = !node.Server.Faults.HasDiskFault && !node.Server.Faults.CannotStart;
        return canRunAgent && canRunServer && cluster.Etcd.IsQuorumReachableFrom(node.Name);
    }

    private bool MayLead(SimNode node)
    {
        var directory = node.Server.Directory;
        var hasData =
            directory.Content == DirectoryContent.Initialized
            && !directory.IsPartiallyRewound
            && !directory.HasBackupLabel;
        if (!hasData || (cluster.Config.IsFailsafe && cluster.IsOmittedFromFailsafeKey(node)))
        {
            return false;
        }

        if ((IsStrict && !ReachesPossibleSyncStandby(node)) || NeedsWalFromFaultyDisks(node))
        {
            return false;
        }

        var position = node.Server.Directory.WalEnd;
        if (cluster.Plan.CheckTimeline && position.Timeline < _primaryPosition.Timeline)
        {
            return false;
        }

        return cluster.Config.Synchronous.Mode != "off" && cluster.Etcd.Find(SimCluster.Prefix + "sync") is { } sync
            ? CanProveAllCommits(node, SyncKeyValue.Parse(sync.Value))
            : _primaryPosition.Lsn.AheadOf(position.Lsn).Value <= cluster.MaximumLag;
    }

    /// <summary>An operator must decide, because the standby that would win the election cannot take writes.</summary>
    private bool NeedsWalFromFaultyDisks(SimNode node) =>
        cluster.LeaderNode?.Server is { Faults.IsDiskHung: true, Instance.IsInRecovery: false }
        && cluster.Nodes.Any(peer =>
            peer.Server is { Faults.IsDiskNearlyFull: true, Instance.IsInRecovery: true }
            && peer.Server.Directory.WalEnd.Lsn > node.Server.Directory.WalEnd.Lsn
        );

    private bool CanProveAllCommits(SimNode node, SyncKeyValue sync)
    {
        var votes = GetConnectedPeers(node)
            .Where(peer => IsHealthy(peer) && peer.Host.AcceptsRestRequests)
            .Append(node)
            .Count(voter => IsListed(voter) && voter.Server.Directory.Written <= node.Server.Directory.Written);

        // A later holder of the lock may have acknowledged commits before it could write its name to /sync.
        var wasLastLeader = sync.Leader == node.Name && _lastLeader == node.Name;
        return wasLastLeader || (IsListed(node) && votes > sync.Quorum);

        bool IsListed(SimNode member) => sync.Leader == member.Name || sync.Standbys.Contains(member.Name);
    }

    private IEnumerable<SimNode> GetConnectedPeers(SimNode node) =>
        cluster.Nodes.Where(peer => peer != node && cluster.World.Network.AreConnected(node.Name, peer.Name));
}
