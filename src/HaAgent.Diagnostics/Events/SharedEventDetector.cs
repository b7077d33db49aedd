using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Server;
using HaAgent.Model.Settings.Dynamic;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Detects the events of the whole cluster by comparing successive DCS snapshots.</summary>
internal sealed class SharedEventDetector(IEventSink sink, string scope, ServerStopTracker stops)
{
    /// <summary>The last member key of each member that this agent has seen.</summary>
    private readonly Dictionary<string, Member> _knownMembers = new(StringComparer.Ordinal);

    /// <summary>The snapshot of the last iteration; null if the DCS was unavailable.</summary>
    private ClusterState? _lastCluster;

    private bool _hasReadDcs;
    private ConfigDocument? _config;
    private LeaderKey? _leaderKey;

    /// <summary>
    /// The last leader that ran as such. A member that lost the lock before its promotion is skipped.
    /// </summary>
    private Member? _previousLeader;

    private LeaderLoss? _loss;
    private FailoverRequest? _request;
    private RequestSearch? _requestSearch;
    private string? _acquiringRuleId;
    private string? _election;
    private bool _isLeaderlessReported;
    private TaskCompletionSource<PromotionTimes?>? _promotion;
    private Instant? _writableAt;

    public void Update(NodeView view, RuleDecision result)
    {
        if (view.Cluster is { } cluster)
        {
            foreach (var member in cluster.Members)
            {
                _knownMembers[member.Name.Value] = member;
            }

            DetectConfigChange(view, cluster);
            DetectDepartures(view, cluster);
            TrackLeader(view, cluster);
            _hasReadDcs = true;
        }

        _lastCluster = view.Cluster;
        DetectPromotionUnderKeptKey(view, result);
        TrackPromotion(view, result.Decision);
        (_acquiringRuleId, _election) = result.Decision switch
        {
            Decision.AcquireLock => (result.RuleId, ElectionSummary.Describe(view)),
            Decision.CreateFirstLock => (null, null),
            _ => (_acquiringRuleId, _election),
        };
    }

    private void DetectConfigChange(NodeView view, ClusterState cluster)
    {
        if (cluster.Config is not { } config || config == _config)
        {
            return;
        }

        var old = _config;
        _config = config;
        if (
            old is null
            || DynamicDocument.Parse(old.Json) is not { } before
            || DynamicDocument.Parse(config.Json) is not { } after
        )
        {
            return;
        }

        var search = new RequestSearch(RequestSubjects.ForConfig(after), view.At);
        switch (ConfigDifference.IsPaused(before), ConfigDifference.IsPaused(after))
        {
            case (false, true):
                Record(EventKinds.Pause, "the cluster was paused, so there is no automatic failover");
                break;
            case (true, false):
                Record(EventKinds.Resume, "the cluster was resumed, so automatic failover is enabled again");
                break;
        }

        if (ConfigDifference.Describe(before, after) is { } difference)
        {
            Record(EventKinds.ConfigChange, difference);
        }

        void Record(string kind, string message)
        {
            var shared = Create(view, kind, $"{config.Version} {search.Subject}", message);
            var draft = shared.Draft with { Initiator = EventInitiator.External };
            sink.Record(shared with { Draft = draft, Request = search });
        }
    }

    /// <remarks>All member keys can expire during an outage of the DCS, so only consecutive snapshots count.</remarks>
    private void DetectDepartures(NodeView view, ClusterState cluster)
    {
        if (_lastCluster is null || ReferenceEquals(_lastCluster, cluster) || cluster.FindMember(view.Self) is null)
        {
            return;
        }

        foreach (var member in _lastCluster.Members.Where(member => cluster.FindMember(member.Name) is null))
        {
            var wasStopped = member.State == PostgresState.Stopped;
            var message = wasStopped
                ? $"{member.Name} has left the cluster after it was stopped"
                : $"{member.Name} has left the cluster: its agent no longer renews its member key in the DCS";
            var shared = Create(view, EventKinds.MemberLeft, $"{member.Name} {member.LeaseId}", message);
            sink.Record(
                shared with
                {
                    Draft = shared.Draft with { Member = member.Name.Value, Warning = !wasStopped },
                }
            );
        }
    }

    private void TrackLeader(NodeView view, ClusterState cluster)
    {
        var key = cluster.Leader;
        var isNewLeader =
            key is not null && (key.Name, key.FirstVersion) != (_leaderKey?.Name, _leaderKey?.FirstVersion);
        if (cluster.Failover is { IsPresent: true } request)
        {
            _request = request;
            var leader = isNewLeader ? _previousLeader?.Name ?? NodeName.None : cluster.LeaderName;
            _requestSearch ??= new RequestSearch(RequestSubjects.ForLeaderChange(leader), view.At);
        }

        if (key is null)
        {
            _loss ??= view.State.Dcs.Loss;
            ReportIfLeaderless(view);
            return;
        }

        if (isNewLeader && _hasReadDcs)
        {
            OnNewLeader(view, key);
        }

        (_leaderKey, _isLeaderlessReported, _election) = (key, false, null);
        if (!cluster.Failover.IsPresent)
        {
            (_request, _requestSearch) = (null, null);
        }

        if (cluster.LeaderMember is { } member && (_previousLeader is null || HasLeaderRole(member)))
        {
            (_previousLeader, _loss) = (member, null);
        }
    }

    private static bool HasLeaderRole(Member member) =>
        member.Role is PostgresRole.Primary or PostgresRole.StandbyLeader;

    private void ReportIfLeaderless(NodeView view)
    {
        if (!_isLeaderlessReported && view.IsLeaderlessForTtl() && !view.IsPaused() && _leaderKey is { } last)
        {
            _isLeaderlessReported = true;
            var message = $"no member has taken over from {last.Name} within one ttl; run haagentctl why";
            var shared = Create(view, EventKinds.Problem, $"{last.Name} {last.FirstVersion}", message);
            sink.Record(shared with { Draft = shared.Draft with { Warning = true } });
        }
    }

    private void OnNewLeader(NodeView view, LeaderKey key)
    {
        var isSelf = key.Name == view.Self;
        var needsPromotion = isSelf && view.Settings.Standby is null && view.Sql() is not { InRecovery: false };
        var isChange = _previousLeader is null
            ? isSelf && _acquiringRuleId is not null
            : _previousLeader.Name != key.Name;
        if (!isChange && !(needsPromotion && _previousLeader is not null))
        {
            return;
        }

        EndPromotion(null);
        _promotion = needsPromotion ? new(TaskCreationOptions.RunContinuationsAsynchronously) : null;
        // Patroni keeps the schedule in a request that it is executing.
        var request = _request?.ScheduledAt > view.Utc + view.Settings.LoopWait ? null : _request;
        var takeover = new Takeover(key.Name, _previousLeader, view.At)
        {
            Loss = _loss,
            Request = request,
            LeaseExpiry = view.LeaseExpiry,
            Received = view.Position(),
            LastCommit = view.Sql()?.ReplayedAt,
            OwnStop = stops.LeaderStop,
            Promotion = _promotion?.Task,
        };
        var shared = Create(view, EventKinds.LeaderChange, $"{key.Name} {key.FirstVersion} {key.LeaseId}", message: "");
        var draft = shared.Draft with
        {
            Member = key.Name.Value,
            PreviousLeader = _previousLeader?.Name.Value,
            Election = isSelf && request is null ? _election : null,
            Initiator = (request, isSelf ? _acquiringRuleId : null) switch
            {
                (null, { } ruleId) => EventInitiator.ForRule(ruleId),
                _ => EventInitiator.External,
            },
        };
        sink.Record(
            shared with
            {
                Draft = draft,
                Takeover = takeover,
                Request = request is null ? null : _requestSearch,
            }
        );
        if (isSelf)
        {
            stops.LeaderStop = null;
        }
    }

    /// <summary>
    /// A leader key can outlast a demotion, for example because a restart of etcd extends all leases. The DCS then
    /// shows no leader change, so the promotion itself starts the event.
    /// </summary>
    private void DetectPromotionUnderKeptKey(NodeView view, RuleDecision result)
    {
        if (_promotion is not null || result.Decision is not Decision.StartJob { Job: JobSpec.Promote })
        {
            return;
        }

        _promotion = new(TaskCreationOptions.RunContinuationsAsynchronously);
        var takeover = new Takeover(view.Self, new Member { Name = view.Self }, view.At)
        {
            HasKeptLock = true,
            OwnStop = stops.LeaderStop,
            Promotion = _promotion.Task,
        };
        var shared = Create(view, EventKinds.LeaderChange, $"{view.Self} {view.Utc.UtcTicks}", message: "");
        var draft = shared.Draft with
        {
            PreviousLeader = view.Self.Value,
            Initiator = EventInitiator.ForRule(result.RuleId),
        };
        sink.Record(shared with { Draft = draft, Takeover = takeover });
        stops.LeaderStop = null;
    }

    private void TrackPromotion(NodeView view, Decision decision)
    {
        if (_promotion is null)
        {
            return;
        }

        var isEnding = view.HasOtherLeader() || view.IsLeaderless() || decision is Decision.Exit;
        if (view.Sql() is not { InRecovery: false } sql)
        {
            if (isEnding)
            {
                EndPromotion(_writableAt is { } at ? new PromotionTimes(at) : null);
            }

            return;
        }

        var isBlocked = sql.SynchronousStandbyNames.Length > 0 && !sql.WalSenders.Any(IsSynchronous);
        if (!isBlocked || view.State.Server.CommitsLocallyByDefault)
        {
            EndPromotion(_writableAt is { } at ? new PromotionTimes(at, sql.QueriedAt) : new PromotionTimes(view.At));
            return;
        }

        _writableAt ??= view.At;
        if (isEnding || view.At >= _writableAt + view.Settings.Ttl)
        {
            EndPromotion(new PromotionTimes(_writableAt.Value, view.At, AreCommitsBlocked: true));
        }
    }

    private static bool IsSynchronous(WalSender sender) =>
        sender is { CanAcknowledge: true, SyncState: WalSenderSyncState.Sync or WalSenderSyncState.Quorum };

    private void EndPromotion(PromotionTimes? times)
    {
        _promotion?.SetResult(times);
        (_promotion, _writableAt) = (null, null);
    }

    /// <param name="identity">Distinguishes the event from others of its kind, and is the same on all members.</param>
    private SharedEvent Create(NodeView view, string kind, string identity, string message)
    {
        var reporters = GetReporters(view);
        var draft = new ClusterEvent
        {
            Id = EventIdentity.Create(scope, kind, identity),
            Time = view.Utc,
            Member = reporters[0].Name.Value,
            Kind = kind,
            Message = message,
            Initiator = EventInitiator.Agent,
        };
        return new SharedEvent(draft, reporters);
    }

    /// <summary>Returns the leader first, and last a previous leader, whose agent may be exiting.</summary>
    /// <remarks>After an outage of the DCS, the new leader acquires the lock before it has a member key.</remarks>
    private ImmutableArray<Member> GetReporters(NodeView view) =>
        [
            .. (view.Cluster?.Members ?? [])
                .Concat(_knownMembers.Values.Where(member => member.Name == view.LeaderName()))
                .Where(member => member.RunsHaAgent)
                .Append(new Member { Name = view.Self })
                .DistinctBy(member => member.Name)
                .OrderBy(member => member.Name != view.LeaderName())
                .ThenBy(member => member.Name == _previousLeader?.Name),
        ];
}
