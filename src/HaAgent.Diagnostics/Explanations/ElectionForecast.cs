using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.State.Election;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// Predicts an election by evaluating <see cref="ElectionRules"/> for each member, on the view that the member would
/// have without a leader.
/// </summary>
/// <remarks>
/// A second implementation of the rules would drift from the first. All members are judged on one set of WAL positions,
/// because separate polls would contradict each other under write load.
/// </remarks>
internal static class ElectionForecast
{
    /// <summary>Predicts the election for each member other than the leader.</summary>
    /// <param name="leaderless">The snapshot that the members would see in the election.</param>
    public static ImmutableArray<CandidateForecast> Predict(ClusterSurvey survey, ClusterState leaderless)
    {
        var readings = survey.Names.ToDictionary(name => name, name => GetResponseInElection(survey, leaderless, name));
        return [.. survey.Followers.Select(name => PredictMember(survey, leaderless, readings, name))];
    }

    /// <summary>Returns the snapshot after the leader's lease has expired, which also removes its member key.</summary>
    public static ClusterState WithLeaderLost(ClusterState cluster) =>
        cluster.Leader is not { } key
            ? cluster
            : cluster with
            {
                Leader = null,
                VanishedLock = new VanishedLock(key, LockEndCause.Expired, IsLeaseAlive: false),
                Members = cluster.Members.RemoveAll(member => member.Name == key.Name),
            };

    /// <summary>Returns the view after the node has read another snapshot.</summary>
    public static NodeView Observe(NodeView view, ClusterState cluster, Instant at)
    {
        view = view with { At = at, Dcs = new DcsReading.Available(cluster, at) };
        return view with { State = view.State.Apply(new Observed(view)) };
    }

    /// <summary>
    /// Evaluates the rules as the HA loop does, but continues after a rule that waits. The result is empty if and only
    /// if the first decision is not to wait.
    /// </summary>
    public static IEnumerable<(Rule Rule, Reason Reason)> FindReasons(NodeView view, IEnumerable<Rule> rules) =>
        rules
            .Select(rule => (Rule: rule, Decision: rule.Decide(view)))
            .TakeWhile(step => step.Decision is not Decision.AcquireLock)
            .Where(step => step.Decision is not null)
            .SelectMany(
                step => step.Rule.FindAllReasons?.Invoke(view) ?? [step.Decision!.Reason], // The filter excludes null.
                (step, reason) => (step.Rule, Reason: reason)
            )
            .DistinctBy(found => found.Reason.Id);

    private static CandidateForecast PredictMember(
        ClusterSurvey survey,
        ClusterState leaderless,
        Dictionary<NodeName, PeerResponse> readings,
        NodeName name
    )
    {
        var report = survey.GetReport(name);
        if (report.Error is not null)
        {
            return new(name, MemberVerdict.Unknown, [ConditionText.NoResponse]);
        }

        var local = GetLocalConditions(report, leaderless);
        if (report.Answer is not { InRecovery: true })
        {
            var condition = report.Answer is null ? ConditionText.NoPosition(report) : ConditionText.NotInRecovery;
            return new(name, MemberVerdict.Ineligible, [.. local, condition]) { Faults = [.. local, condition] };
        }

        var view = ReconstructedView.Create(survey, name);
        view = ReconstructedView.WithResponses(Observe(view, leaderless, view.At + view.LeaseExpiry), readings);

        // A member that reports its own conditions publishes nofailover for each of them, even if the tag is not set.
        var reasons = FindReasons(view, ElectionRules.All)
            .Where(found => local.IsEmpty || found.Reason.Id != ReasonId.NoFailoverTag)
            .ToList();
        var conditions = local.Union(reasons.Select(found => ConditionText.Describe(view, found.Rule, found.Reason)));
        var verdict = local.IsEmpty
            ? GetVerdict(reasons.ConvertAll(found => found.Reason.Id))
            : MemberVerdict.Ineligible;
        var hasAllCommits =
            survey.Settings.Sync.IsOn
            && SyncElection.IsExemptFromLagLimit(view, name)
            && SyncElection.CountMissingVotes(view) <= 0
            && LocalCommits.Describe(survey) is null;
        var faults = reasons
            .Where(found => !IsExpected(view, found.Reason.Id))
            .Select(found => ConditionText.Describe(view, found.Rule, found.Reason));
        return new(name, verdict, [.. conditions], hasAllCommits) { Faults = [.. local.Union(faults)] };
    }

    private static MemberVerdict GetVerdict(List<ReasonId> reasonsToWait)
    {
        if (reasonsToWait.Count == 0)
        {
            return MemberVerdict.Successor;
        }

        return YieldsOnly(reasonsToWait) ? MemberVerdict.Yields : MemberVerdict.Ineligible;
    }

    /// <summary>Returns whether a healthy standby can have this reason to wait.</summary>
    private static bool IsExpected(NodeView view, ReasonId id) =>
        IsBetterCandidate(id)
        || id is ReasonId.NotSynchronous or ReasonId.QuorumNotReached or ReasonId.PeerHasMoreWal
        || (id == ReasonId.LagTooLarge && view.Settings.Tags.NoStream);

    /// <summary>Returns whether the only obstacle is a better candidate, which also withholds its vote.</summary>
    private static bool YieldsOnly(List<ReasonId> reasons) =>
        IsBetterCandidate(reasons[0]) && reasons.All(id => IsBetterCandidate(id) || id == ReasonId.QuorumNotReached);

    private static bool IsBetterCandidate(ReasonId id) =>
        id
            is ReasonId.PeerIsAhead
                or ReasonId.PeerIsInPreferredSite
                or ReasonId.PeerHasHigherPriority
                or ReasonId.ReplayPaused
                or ReasonId.PeerIsHealthier
                or ReasonId.PeerHasMoreSlots
                or ReasonId.PeerHasLessToReplay
                or ReasonId.YieldingToRequestedCandidate;

    private static ImmutableArray<FailedCondition> GetLocalConditions(MemberReport report, ClusterState cluster)
    {
        var conditions = report.Knowledge?.FailedConditions ?? [];
        return
            cluster.Failover is { IsSwitchover: false, IsScheduled: false } request && request.Candidate == report.Name
            ? conditions.RemoveAll(condition => condition.Kind == ConditionKind.OutdatedData)
            : conditions;
    }

    /// <summary>
    /// Returns what the other candidates would learn from polling a member. A standby that cannot lead withholds its
    /// position or publishes <c>nofailover</c> in an election, so that no candidate yields to it.
    /// </summary>
    private static PeerResponse GetResponseInElection(ClusterSurvey survey, ClusterState leaderless, NodeName name)
    {
        var report = survey.GetReport(name);
        if (name == survey.Cluster.LeaderName)
        {
            var isAgentUp = leaderless.FindMember(name) is not null;
            return new PeerResponse.Unreachable(isAgentUp ? PeerFailure.NoPosition : PeerFailure.TimedOut);
        }

        return report.Answer is { InRecovery: true } && !GetLocalConditions(report, leaderless).IsEmpty
            ? new PeerResponse.Unreachable(PeerFailure.NoPosition)
            : report.Response;
    }
}
