using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// Checks the invariant "gate": even with the leader lock, an agent does not make its server writable if there is
/// evidence that another member is primary or that the local data is behind.
/// </summary>
/// <remarks>
/// The evidence is evaluated when the agent decides to promote the server or to start it as primary. The violation is
/// reported only if the server then becomes writable.
/// </remarks>
internal sealed class WriteGateChecker(
    SimCluster cluster,
    GroundTruth truth,
    InvariantJudge judge,
    PeerReachability reachability,
    FailoverRequestTracker failovers,
    ElectionChecker elections
)
{
    /// <summary>
    /// A member's WAL position counts as evidence only once it is this old, so that any poll must have seen it.
    /// </summary>
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(5);

    /// <summary>Clients write at least every 200 ms, so a longer gap means that WAL has stopped arriving.</summary>
    private static readonly TimeSpan LongestWalGap = TimeSpan.FromSeconds(1);

    private readonly Dictionary<SimNode, NodeSamples> _samples = cluster.Nodes.ToDictionary(
        node => node,
        _ => new NodeSamples()
    );
    private TimeSpan _sampledAt;
    private WalBranch? _lastPrimaryBranch;

    private TimeSpan Now => cluster.World.Time.Now;

    /// <summary>Called before each round of client writes.</summary>
    public void Sample()
    {
        var isSampleDue = Now - _sampledAt >= SampleInterval;
        _sampledAt = isSampleDue ? Now : _sampledAt;
        foreach (var node in cluster.Nodes)
        {
            var samples = _samples[node];
            var directory = node.Server.Directory;
            if (!node.Server.IsWritable)
            {
                samples.NotWritableAt = Now;
            }

            if (directory.Written != samples.Written && node.Server.Instance is { Receiver.IsStreaming: true })
            {
                samples.ReceivingSince = Now - samples.ReceivedAt > LongestWalGap ? Now : samples.ReceivingSince;
                samples.Written = directory.Written;
                samples.ReceivedAt = Now;
            }

            if (isSampleDue)
            {
                samples.PreviousPosition = samples.LatestPosition;
                samples.LatestPosition = directory.Branch is { } branch ? (branch, directory.Flushed) : null;
            }
        }
    }

    /// <summary>Called when the leader key changes to another name.</summary>
    public void OnLockAcquired(string holder)
    {
        if (cluster.Find(holder) is { } node)
        {
            _samples[node].ReachableAtLockAcquisition = reachability.GetReachablePeers(node);
            _samples[node].PositionsAtLockAcquisition = GetSettledPositions();
        }
    }

    /// <summary>Called when the node's agent decides to promote its server or to start it as primary.</summary>
    public void OnDecidedToBecomePrimary(SimNode node, NodeStatus status, bool isPromotion)
    {
        if (node.Server.Directory.Branch is null)
        {
            return;
        }

        cluster.World.Count("write gates checked");
        var peers = reachability
            .GetReachablePeers(node)
            .Where(peer => peer.Server.Directory.SystemIdentifier == node.Server.Directory.SystemIdentifier)
            .ToArray();
        _samples[node].OtherPrimary = CheckOtherPrimary(peers) ?? CheckIncomingWal(node) ?? CheckLastLeader(node);

        // An elected node does not poll again. WAL that a peer receives after the election is an asynchronous loss,
        // however long the promotion then takes.
        var isElected = isPromotion && status.View?.State.Leadership.Origin == LockOrigin.Election;
        var positions = isElected ? _samples[node].PositionsAtLockAcquisition : GetSettledPositions();
        _samples[node].OutdatedData = CheckNodeRecord(node)
            ?? CheckStatusKey(node, status.Cluster?.Status ?? ClusterStatus.Empty, isPromotion)
            ?? CheckPeerPositions(node, peers, positions, isPromotion);
    }

    public void OnBecameWritable(SimNode node)
    {
        var samples = _samples[node];
        if (samples.OtherPrimary is { } otherPrimary)
        {
            cluster.Violations.Add("gate", $"{node} became writable although {otherPrimary}");
        }

        if (samples.OutdatedData is { } outdated)
        {
            judge.Report(new("gate", Symptom.OutdatedData, node, $"{node} became writable although {outdated}"));
        }

        samples.OtherPrimary = samples.OutdatedData = null;
        _lastPrimaryBranch = node.Server.Directory.Branch;
    }

    private string? CheckOtherPrimary(SimNode[] peers) =>
        Array.Find(peers, IsSteadyPrimary) is { } primary ? $"{primary} was primary and reachable" : null;

    private string? CheckLastLeader(SimNode node) =>
        reachability.FindQueryableLastLeader(node) is { } leader && IsSteadyPrimary(leader)
            ? $"the server of {leader} responded as a primary"
            : null;

    private bool IsSteadyPrimary(SimNode node) =>
        node.Server.IsWritable
        && !truth.IsDeposed(node)
        && Now - _samples[node].NotWritableAt >= PeerReachability.StabilityWindow;

    private string? CheckIncomingWal(SimNode node)
    {
        var samples = _samples[node];
        var isReceiving =
            Now - samples.ReceivedAt <= LongestWalGap
            && Now - samples.ReceivingSince >= PeerReachability.StabilityWindow;
        var source = cluster.Nodes.FirstOrDefault(peer => IsSteadyPrimary(peer) && node.StreamsFrom(peer));
        return isReceiving && source is not null ? $"it was still receiving WAL from {source}" : null;
    }

    private static string? CheckNodeRecord(SimNode node)
    {
        var directory = node.Server.Directory;
        if (node.RecordFile.Saved is not { } record || record.SystemIdentifier != directory.SystemIdentifier)
        {
            return null;
        }

        return directory.IsReverted && IsBehind(directory.WalEnd, record.HighestPosition)
            ? $"its WAL ended at {directory.WalEnd} and its record showed {record.HighestPosition}"
            : null;
    }

    private static string? CheckStatusKey(SimNode node, ClusterStatus status, bool isPromotion)
    {
        var end = node.Server.Directory.WalEnd;
        var flushed = new WalPosition(status.Timeline, status.Flushed.GetValueOrDefault(node.Name));
        if (IsBehind(end, flushed))
        {
            return $"its WAL ended at {end} and /status showed that it had flushed {flushed}";
        }

        // A standby that is being promoted may lag behind the leader's last position. A server that starts as primary
        // continues the leader's timeline, so it must not lag.
        var optime = new WalPosition(status.Timeline, status.Optime);
        return !isPromotion && (end.Timeline < status.Timeline || IsBehind(end, optime))
            ? $"its WAL ended at {end} and /status showed {optime}"
            : null;
    }

    private static bool IsBehind(WalPosition end, WalPosition known) =>
        known.Lsn.IsKnownRecordEnd && end.Timeline <= known.Timeline && end.Lsn < known.Lsn;

    private Dictionary<SimNode, (WalBranch Branch, Lsn End)?> GetSettledPositions() =>
        _samples.ToDictionary(pair => pair.Key, pair => pair.Value.PreviousPosition);

    private string? CheckPeerPositions(
        SimNode node,
        SimNode[] peers,
        Dictionary<SimNode, (WalBranch Branch, Lsn End)?> positions,
        bool isPromotion
    )
    {
        if (isPromotion && failovers.IsCandidate(node))
        {
            return null; // HandoverChecker checks a switchover.
        }

        var own = node.Server.Directory;

        // An election compares positions before the lock is acquired, and a pre_promote script can delay the promotion
        // long after that. So consider only the peers that were already reachable at the election.
        var candidates = isPromotion
            ? peers
                .Intersect(_samples[node].ReachableAtLockAcquisition)
                .Where(peer => elections.IsEligible(peer) && !elections.IsSynchronousSuccessor(node, peer))
            : peers;
        foreach (var peer in candidates)
        {
            if (positions.GetValueOrDefault(peer) is not { } previous)
            {
                continue;
            }

            var (branch, end) = previous;
            var hasMore =
                end > own.Written
                && end.IsKnownRecordEnd
                // The caller has checked that the branch is not null.
                && branch.Includes(own.Branch!, own.Written, end)
                && !(isPromotion && IsAbandonedAfter(branch, own.Written));
            if (hasMore)
            {
                return $"its WAL ended at {own.WalEnd} and {peer} reported {peer.Server.Directory.WalEnd}";
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether the last primary's history has left a branch at or before the LSN. An election ignores the later
    /// WAL of that branch, and S4 has checked that it contains no synchronous commit.
    /// </summary>
    private bool IsAbandonedAfter(WalBranch branch, Lsn position)
    {
        if (_lastPrimaryBranch is not { } last || last == branch)
        {
            return false;
        }

        return last.FindForkPoint(last.End, branch, branch.End) is { } fork
            && fork.Branch == branch
            && fork.At <= position;
    }

    private sealed class NodeSamples
    {
        public TimeSpan NotWritableAt { get; set; }
        public SimNode[] ReachableAtLockAcquisition { get; set; } = [];
        public Dictionary<SimNode, (WalBranch Branch, Lsn End)?> PositionsAtLockAcquisition { get; set; } = [];
        public Lsn Written { get; set; }
        public TimeSpan ReceivedAt { get; set; }
        public TimeSpan ReceivingSince { get; set; }
        public (WalBranch Branch, Lsn End)? LatestPosition { get; set; }

        public (WalBranch Branch, Lsn End)? PreviousPosition { get; set; }

        /// <summary>The evidence of another primary at the last decision to become writable, or null.</summary>
        public string? OtherPrimary { get; set; }

        /// <summary>The evidence of missing WAL at that decision, or null.</summary>
        public string? OutdatedData { get; set; }
    }
}
