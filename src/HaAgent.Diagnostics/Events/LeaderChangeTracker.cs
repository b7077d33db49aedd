using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;
using Microsoft.Extensions.Logging;

namespace HaAgent.Diagnostics.Events;

/// <summary>
/// Follows a leader change from the loss of the lock to the end of the promotion. The log, the event journal and the
/// metrics all report what this tracker finds.
/// </summary>
internal sealed class LeaderChangeTracker(ServerStopTracker stops, ILogger logger)
{
    private readonly PromotionTracker _promotion = new();
    private bool _hasReadDcs;

    /// <summary>How <see cref="LastLeader"/> lost the lock, which is when the gap in writes began.</summary>
    private LeaderLoss? _firstLoss;

    /// <summary>How <see cref="LastKey"/> disappeared; null while it exists.</summary>
    private LeaderLoss? _lastLoss;
    private FailoverRequest? _request;
    private RequestSearch? _requestSearch;
    private EventInitiator? _acquiringRule;
    private string? _election;
    private HostsProbed? _failedProbes;

    /// <summary>The Raft term of the DCS, and since when it has been seen; null if it is unknown.</summary>
    private (long Number, Instant Since)? _dcsTerm;

    /// <summary>The last leader key that this agent has seen.</summary>
    public LeaderKey? LastKey { get; private set; }

    /// <summary>The last leader, not counting one that lost the lock before its promotion.</summary>
    public Member? LastLeader { get; private set; }

    /// <summary>Examines one iteration of the HA loop, and returns the takeover that begins in it, if any.</summary>
    public Takeover? Update(NodeView view, RuleDecision result)
    {
        var term = view.Cluster?.Mark.Voters?.Term;
        if (term != _dcsTerm?.Number)
        {
            _dcsTerm = term is { } number ? (number, view.At) : null;
        }

        var takeover = view.Cluster is { } cluster ? TrackLock(view, cluster) : null;
        takeover ??= DetectPromotionUnderKeptKey(view, result);
        _hasReadDcs |= view.Cluster is not null;
        if (takeover?.Leader == view.Self)
        {
            stops.LeaderStop = null;
        }

        _promotion.Update(view, result.Decision);
        TrackAcquisition(view, result);
        return takeover;
    }

    /// <summary>Remembers how this node attempts to acquire the lock, for the takeover that may follow.</summary>
    private void TrackAcquisition(NodeView view, RuleDecision result)
    {
        switch (result.Decision)
        {
            case Decision.AcquireLock:
                _election = ElectionSummary.Describe(view);
                _acquiringRule = EventInitiator.ForRule(result.RuleId);
                break;
            case Decision.TakeOverLock:
                _election = null;
                _acquiringRule = EventInitiator.ForRule(result.RuleId);
                _failedProbes = view.State.Suspicion?.First;
                break;
            case Decision.CreateFirstLock:
                _election = null;
                _acquiringRule = null;
                break;
        }
    }

    private Takeover? TrackLock(NodeView view, ClusterState cluster)
    {
        var key = cluster.Leader;
        var isNewKey = key is not null && (key.Name != LastKey?.Name || key.FirstVersion != LastKey?.FirstVersion);
        if (cluster.Failover.IsPresent)
        {
            _request = cluster.Failover;
            var leader = isNewKey ? LastLeader?.Name ?? NodeName.None : cluster.LeaderName;
            _requestSearch ??= new RequestSearch(RequestSubjects.ForLeaderChange(leader), view.At);
        }

        if (key is null)
        {
            TrackLoss(view);
            return null;
        }

        LogNewLeader(view.Self, key.Name);
        var takeover = isNewKey && _hasReadDcs ? DetectTakeover(view, key) : null;
        LastKey = key;
        _lastLoss = null;
        _election = null;
        if (!cluster.Failover.IsPresent)
        {
            _request = null;
            _requestSearch = null;
        }

        if (cluster.LeaderMember is { } member && (LastLeader is null || HasLeaderRole(member)))
        {
            LastLeader = member;
            _firstLoss = null;
        }

        return takeover;
    }

    private static bool HasLeaderRole(Member member) =>
        member.Role is PostgresRole.Primary or PostgresRole.StandbyLeader;

    private void TrackLoss(NodeView view)
    {
        if (view.State.Dcs.Loss is not { } loss || loss == _lastLoss)
        {
            return;
        }

        _firstLoss ??= loss;
        _lastLoss = loss;
        switch (loss.Cause)
        {
            case LockEndCause.Expired:
                LeaderChangeLog.LeaderLeaseExpired(logger, loss.Leader);
                break;
            case LockEndCause.Released when loss.Leader != view.Self: // This node logs its own release as a decision.
                LeaderChangeLog.LeaderReleasedLock(logger, loss.Leader);
                break;
            case LockEndCause.Unknown:
                LeaderChangeLog.LeaderKeyDisappeared(logger, loss.Leader);
                break;
        }
    }

    private void LogNewLeader(NodeName self, NodeName leader)
    {
        if (LastKey?.Name is not { } previous || previous == leader)
        {
            return;
        }

        if (leader == self && _lastLoss is { Cause: not LockEndCause.Released })
        {
            LeaderChangeLog.FailingOver(logger, previous);
        }
        else
        {
            LeaderChangeLog.LeaderChanged(logger, previous, leader);
        }
    }

    private Takeover? DetectTakeover(NodeView view, LeaderKey key)
    {
        var isSelf = key.Name == view.Self;
        var needsPromotion = isSelf && view.Settings.Standby is null && view.Sql() is not { InRecovery: false };
        var isChange = LastLeader is null ? isSelf && _acquiringRule is not null : LastLeader.Name != key.Name;
        if (!isChange && !(needsPromotion && LastLeader is not null))
        {
            return null;
        }

        _promotion.Abandon();
        var promotion = needsPromotion ? _promotion.Begin() : null;

        // Patroni keeps the schedule in a request that it is executing.
        var isScheduledForLater = _request?.ScheduledAt is { } at && at > view.Utc + view.Settings.LoopWait;
        var request = isScheduledForLater ? null : _request;
        var isElected = isSelf && request is null;
        return new Takeover(key.Name, LastLeader, view.At)
        {
            Loss = _firstLoss,
            FailedProbes = isSelf && view.State.Leadership.Origin == LockOrigin.EarlyTakeover ? _failedProbes : null,

            // In etcd, an early takeover overwrites the key, which keeps its first version.
            Term = key.FirstVersion == LastKey?.FirstVersion ? key.Version : key.FirstVersion,
            Request = request,
            RequestSearch = request is null ? null : _requestSearch,
            Rule = isElected ? _acquiringRule : null,
            Election = isElected ? _election : null,
            LeaseExpiry = view.LeaseExpiry,
            DcsStableSince = _dcsTerm?.Since,
            Received = view.Position(),
            LastCommit = view.Sql()?.ReplayedAt,
            OwnStop = stops.LeaderStop,
            Promotion = promotion,
        };
    }

    /// <summary>
    /// A leader key can outlast a demotion, for example because a restart of etcd extends all leases. The DCS then
    /// shows no leader change, so the promotion itself starts the takeover.
    /// </summary>
    private Takeover? DetectPromotionUnderKeptKey(NodeView view, RuleDecision result)
    {
        if (_promotion.IsTracking || result.Decision is not Decision.StartJob { Job: JobSpec.Promote })
        {
            return null;
        }

        return new Takeover(view.Self, new Member { Name = view.Self }, view.At)
        {
            HasKeptLock = true,
            Rule = EventInitiator.ForRule(result.RuleId),
            OwnStop = stops.LeaderStop,
            Promotion = _promotion.Begin(),
        };
    }
}
