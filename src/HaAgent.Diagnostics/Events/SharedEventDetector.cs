using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>Detects the events of the whole cluster by comparing successive DCS snapshots.</summary>
internal sealed class SharedEventDetector(IEventSink sink, string scope, LeaderChangeTracker leader)
{
    /// <summary>The last member key of each member that this agent has seen.</summary>
    private readonly Dictionary<string, Member> _knownMembers = new(StringComparer.Ordinal);

    /// <summary>The snapshot of the last iteration; null if the DCS was unavailable.</summary>
    private ClusterState? _lastCluster;

    private ConfigDocument? _config;
    private bool _isLeaderlessReported;

    /// <summary>The rule by which this agent is replacing the configuration, and the version to replace.</summary>
    private (string RuleId, DcsVersion Version)? _ownConfigWrite;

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
            _isLeaderlessReported &= cluster.Leader is null;
            ReportIfLeaderless(view);
        }

        if (result.Decision is Decision.WriteConfig write)
        {
            _ownConfigWrite = (result.RuleId, write.Version);
        }

        _lastCluster = view.Cluster;
        if (leader.Update(view, result) is { } takeover)
        {
            ReportTakeover(view, takeover);
        }
    }

    private void ReportTakeover(NodeView view, Takeover takeover)
    {
        var term = takeover.HasKeptLock ? $"{view.Utc.UtcTicks}" : $"{takeover.Term} {leader.LastKey?.LeaseId}";
        var shared = Create(view, EventKinds.LeaderChange, $"{takeover.Leader} {term}", message: "", takeover.Previous);

        // Only the winner of an election knows its rule. A request that no agent has announced counts as external.
        var isExternal =
            takeover.Request is not null || !shared.Reporters.Any(member => member.Name == takeover.Leader);
        var draft = shared.Draft with
        {
            Member = takeover.Leader.Value,
            PreviousLeader = takeover.Previous?.Name.Value,
            Election = takeover.Election,
            Initiator = takeover.Rule ?? (isExternal ? EventInitiator.External : EventInitiator.Agent),
        };
        sink.Record(shared with { Draft = draft, Takeover = takeover, Request = takeover.RequestSearch });
    }

    private void DetectConfigChange(NodeView view, ClusterState cluster)
    {
        if (cluster.Config is not { } config || config == _config)
        {
            return;
        }

        var old = _config;
        _config = config;
        if (old is not null)
        {
            var template = Create(view, EventKinds.ConfigChange, identity: "", message: "");
            var initiator =
                _ownConfigWrite is { } own && own.Version == old.Version
                    ? EventInitiator.ForRule(own.RuleId)
                    : EventInitiator.External;
            template = template with { Draft = template.Draft with { Initiator = initiator } };

            // Comparing and masking two large documents takes long enough to delay the renewal of the lease.
            sink.RecordLater(() => DescribeConfigChange(old, config, template, view.At));
        }
    }

    /// <remarks>Runs on any thread.</remarks>
    private IEnumerable<SharedEvent> DescribeConfigChange(
        ConfigDocument old,
        ConfigDocument config,
        SharedEvent template,
        Instant at
    )
    {
        if (old.Parse() is not { } before || config.Parse() is not { } after)
        {
            yield break;
        }

        var search = new RequestSearch(RequestSubjects.ForConfig(after), at);
        switch (ConfigDifference.IsPaused(before), ConfigDifference.IsPaused(after))
        {
            case (false, true):
                yield return Complete(EventKinds.Pause, "the cluster was paused, so there is no automatic failover");
                break;
            case (true, false):
                yield return Complete(
                    EventKinds.Resume,
                    "the cluster was resumed, so automatic failover is enabled again"
                );
                break;
        }

        if (ConfigDifference.Describe(before, after) is { } difference)
        {
            yield return Complete(EventKinds.ConfigChange, difference);
        }

        SharedEvent Complete(string kind, string message)
        {
            var draft = template.Draft with
            {
                Id = EventIdentity.Create(scope, kind, $"{config.Version} {search.Subject}"),
                Kind = kind,
                Message = message,
            };
            return template with { Draft = draft, Request = search };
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
                : $"{member.Name} has left the cluster: its member key has expired or was deleted";
            var shared = Create(view, EventKinds.MemberLeft, $"{member.Name} {member.LeaseId}", message);
            sink.Record(
                shared with
                {
                    Draft = shared.Draft with { Member = member.Name.Value, Warning = !wasStopped },
                }
            );
        }
    }

    private void ReportIfLeaderless(NodeView view)
    {
        var isPlanned = view.IsPaused() || view.IsCuttingOver();
        if (!_isLeaderlessReported && view.IsLeaderlessForTtl() && !isPlanned && leader.LastKey is { } last)
        {
            _isLeaderlessReported = true;
            var message = $"no member has taken over from {last.Name} within one ttl; run haagentctl why";
            var shared = Create(view, EventKinds.Problem, $"{last.Name} {last.FirstVersion}", message);
            sink.Record(shared with { Draft = shared.Draft with { Warning = true } });
        }
    }

    /// <param name="identity">Distinguishes the event from others of its kind, and is the same on all members.</param>
    private SharedEvent Create(NodeView view, string kind, string identity, string message, Member? previous = null)
    {
        var reporters = GetReporters(view, previous ?? leader.LastLeader);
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
    private ImmutableArray<Member> GetReporters(NodeView view, Member? previous) =>
        [
            .. (view.Cluster?.Members ?? [])
                .Concat(_knownMembers.Values.Where(member => member.Name == view.LeaderName()))
                .Where(member => member.RunsHaAgent)
                .Append(new Member { Name = view.Self })
                .DistinctBy(member => member.Name)
                .OrderBy(member => member.Name != view.LeaderName())
                .ThenBy(member => member.Name == previous?.Name),
        ];
}
