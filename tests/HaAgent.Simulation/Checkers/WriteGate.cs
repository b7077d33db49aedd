using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Cluster;
using HaAgent.Simulation.Postgres;

namespace HaAgent.Simulation.Checkers;

/// <summary>
/// gate: no agent makes its server writable while it can know that another member is primary or that its data is
/// behind, however it obtained the leader lock.
/// </summary>
/// <remarks>
/// The evidence is judged at the decision, and the violation is reported if the server becomes writable.
/// </remarks>
internal sealed class WriteGate(
    SimCluster cluster,
    Exceptions exceptions,
    Contacts contacts,
    ManualFailovers failovers,
    Races races
)
{
    /// <summary>A member's position counts once it has had it this long, so that any poll must have seen it.</summary>
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(5);

    /// <summary>Clients write at least every 200 ms, so a longer gap means that WAL has stopped arriving.</summary>
    private static readonly TimeSpan LongestWalGap = TimeSpan.FromSeconds(1);

    private readonly Dictionary<SimNode, Trace> _traces = cluster.Nodes.ToDictionary(node => node, _ => new Trace());
    private TimeSpan _sampledAt;

    private TimeSpan Now => cluster.World.Time.Now;

    /// <summary>Called before each round of writes.</summary>
    public void Look()
    {
        var takesSample = Now - _sampledAt >= SampleInterval;
        _sampledAt = takesSample ? Now : _sampledAt;
        foreach (var node in cluster.Nodes)
        {
            var (trace, directory) = (_traces[node], node.Server.Directory);
            if (!node.Server.IsWritable)
            {
                trace.NotWritableAt = Now;
            }

            if (directory.Written != trace.Written && node.Server.Run is { Receiver.IsStreaming: true })
            {
                trace.ReceivingSince = Now - trace.ReceivedAt > LongestWalGap ? Now : trace.ReceivingSince;
                (trace.Written, trace.ReceivedAt) = (directory.Written, Now);
            }

            if (takesSample)
            {
                trace.Settled = trace.Sampled;
                trace.Sampled = directory.Branch is { } branch ? (branch, directory.Flushed) : null;
            }
        }
    }

    /// <summary>The leader key now holds another name.</summary>
    public void Granted(string holder)
    {
        if (cluster.Find(holder) is { } node)
        {
            _traces[node].ReachableAtGrant = contacts.ReachableFrom(node);
        }
    }

    /// <summary>The node's agent has decided to promote its server or to start it as primary.</summary>
    public void Decided(SimNode node, NodeStatus status, bool isPromotion)
    {
        _traces[node].Finding = null;
        if (node.Server.Directory.Branch is null || status.IsPaused || exceptions.IsPaused || failovers.IsForced(node))
        {
            return;
        }

        cluster.World.Count("gates judged");
        var peers = contacts
            .ReachableFrom(node)
            .Where(peer => peer.Server.Directory.SystemIdentifier == node.Server.Directory.SystemIdentifier)
            .ToArray();
        _traces[node].Finding = OtherPrimary(peers)
            ?? WalStillArrives(node)
            ?? BehindRecord(node)
            ?? BehindStatus(node, status.Cluster?.Status ?? ClusterStatus.Empty, isPromotion)
            ?? BehindMember(node, peers, isPromotion);
    }

    public void BecameWritable(SimNode node)
    {
        if (_traces[node].Finding is { } finding && !exceptions.IsPaused)
        {
            cluster.Violations.Add("gate", $"{node} became writable although {finding}");
        }

        _traces[node].Finding = null;
    }

    private string? OtherPrimary(SimNode[] peers) =>
        Array.Find(peers, IsSteadyPrimary) is { } primary ? $"{primary} was primary and answered" : null;

    private bool IsSteadyPrimary(SimNode node) =>
        node.Server.IsWritable && Now - _traces[node].NotWritableAt >= Contacts.Steady;

    private string? WalStillArrives(SimNode node)
    {
        var trace = _traces[node];
        var isReceiving = Now - trace.ReceivedAt <= LongestWalGap && Now - trace.ReceivingSince >= Contacts.Steady;
        var source = cluster.Nodes.FirstOrDefault(peer => IsSteadyPrimary(peer) && node.StreamsFrom(peer));
        return isReceiving && source is not null ? $"it was still receiving WAL from {source}" : null;
    }

    private static string? BehindRecord(SimNode node)
    {
        var directory = node.Server.Directory;
        if (node.Record.Saved is not { } record || record.SystemIdentifier != directory.SystemIdentifier)
        {
            return null;
        }

        return directory.WentBack && IsBehind(directory.WalEnd, record.Reached)
            ? $"its WAL ended at {directory.WalEnd} and its record showed {record.Reached}"
            : null;
    }

    private static string? BehindStatus(SimNode node, ClusterStatus status, bool isPromotion)
    {
        var end = node.Server.Directory.WalEnd;
        var flushed = new WalPosition(status.Timeline, status.Flushed.GetValueOrDefault(node.Name));
        if (IsBehind(end, flushed))
        {
            return $"its WAL ended at {end} and /status showed that it had flushed {flushed}";
        }

        // A standby may lag behind the leader's position. A server that continues the leader's timeline may not.
        var optime = new WalPosition(status.Timeline, status.Optime);
        return !isPromotion && (end.Timeline < status.Timeline || IsBehind(end, optime))
            ? $"its WAL ended at {end} and /status showed {optime}"
            : null;
    }

    private static bool IsBehind(WalPosition end, WalPosition known) =>
        known.Lsn.IsRecordEnd && end.Timeline <= known.Timeline && end.Lsn < known.Lsn;

    private string? BehindMember(SimNode node, SimNode[] peers, bool isPromotion)
    {
        if (isPromotion && failovers.IsCandidate(node))
        {
            return null; // the invariant "hand-over" judges a switchover
        }

        var own = node.Server.Directory;

        // An election compares the positions before the grant, which a script can put long before the promotion.
        var rivals = isPromotion ? peers.Intersect(_traces[node].ReachableAtGrant).Where(races.MayLead) : peers;
        foreach (var peer in rivals)
        {
            var hasMore =
                _traces[peer].Settled is var (branch, end)
                && end > own.Written
                && end.IsRecordEnd
                && branch.Includes(own.Branch!, own.Written, end); // checked in Decided
            if (hasMore)
            {
                return $"its WAL ended at {own.WalEnd} and {peer} answered with {peer.Server.Directory.WalEnd}";
            }
        }

        return null;
    }

    private sealed class Trace
    {
        public TimeSpan NotWritableAt { get; set; }
        public SimNode[] ReachableAtGrant { get; set; } = [];
        public Lsn Written { get; set; }
        public TimeSpan ReceivedAt { get; set; }
        public TimeSpan ReceivingSince { get; set; }
        public (Branch Branch, Lsn End)? Sampled { get; set; }

        /// <summary>The sample before <see cref="Sampled"/>.</summary>
        public (Branch Branch, Lsn End)? Settled { get; set; }

        /// <summary>Why the last decision to become writable was wrong; null if it was right.</summary>
        public string? Finding { get; set; }
    }
}
