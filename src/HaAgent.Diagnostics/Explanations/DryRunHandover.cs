using System.Collections.Immutable;
using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Handover;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>The stage of a dry run that checks whether a leader with a running server would hand over.</summary>
/// <param name="key">The <c>/failover</c> key that the request would write.</param>
internal sealed class DryRunHandover(ClusterSurvey survey, FailoverRequest key, DryRunChecks checks)
{
    /// <summary>The <c>/failover</c> key, with the candidate that the leader would choose.</summary>
    public FailoverRequest Key { get; private set; } = key;

    /// <summary>The members whose replay the leader would check. A Patroni leader checks none.</summary>
    public List<NodeName> CheckedCandidates { get; private set; } = [];

    private NodeName Leader => survey.Cluster.LeaderName;

    private bool PausesPoolers => survey.GetReport(Leader).Knowledge?.Routing is { PausesPoolers: true };

    /// <summary>Runs the rules by which the leader acts on the request.</summary>
    /// <param name="observations">Null to skip the checks that need them.</param>
    /// <returns>Whether the dry run continues.</returns>
    public bool Run(Observations? observations)
    {
        var view = ReconstructedView.CreateAfterPoll(survey, Leader);
        var lease = new LeaseResult(LeaseOutcome.Held, view.At, view.Settings.Ttl, Detail: "");
        view = ReconstructedView.Apply(
            view with
            {
                Dcs = new DcsReading.Available(survey.Cluster with { Failover = Key }, view.At),
            },
            new LeaseRequestCompleted(DcsRequest.Acquiring, lease, view.Settings.Timing, view.At)
        );
        var rules = view.Settings.Standby is null ? SwitchoverRules.ForPrimary : SwitchoverRules.RequestChecks;
        switch (rules.Select(rule => rule.Decide(view)).FirstOrDefault(decision => decision is not null))
        {
            case Decision.ClearFailoverRequest { Reason: var reason }:
                return checks.Fail(
                    $"{Leader} would drop the request: {ReasonText.Render(Leader, reason, view.At, isPaused: false)}."
                );
            case Decision.SetSwitchoverCandidate { Reason.Facts.Node: var chosen }:
                Key = Key with { Candidate = chosen };
                checks.Pass(
                    Key.Site is { } site
                        ? $"{Leader} would choose {chosen} in site {site}."
                        : $"{Leader} would choose {chosen}, because other members may lack copies of the logical slots."
                );
                break;
        }

        if (view.Settings.Standby is not null)
        {
            return true;
        }

        var targets = Key.IsSwitchover
            ? Candidates.GetSwitchoverTargets(view, Key.Candidate)
            : Candidates.GetFailoverTargets(view, Key.Candidate);
        var candidates = Candidates.GetPeersAbleToTakeOver(view, targets, Lsn.Unknown).ToList();
        CheckedCandidates = Key.IsSwitchover && !survey.GetReport(Leader).IsPatroni ? candidates : [];
        if (!CheckStreaming(candidates))
        {
            return false;
        }

        return observations is null
            || (CheckReadiness(view, observations) && CheckPoolers(observations.Blockers?.Poolers));
    }

    private bool CheckReadiness(NodeView view, Observations observed)
    {
        var servers = observed.Blockers?.Servers;
        if (servers is null)
        {
            checks.Warn(
                $"{Leader} has not reported whether the candidates accept connections. Check the REST credentials."
            );
        }

        var unready = ConnectionCheck.AddUnreachable(observed.Lagging, CheckedCandidates, servers ?? []);
        var ready = CheckedCandidates.Except(unready.Select(candidate => candidate.Name)).ToList();
        if (ready.Count == 0)
        {
            return checks.Fail($"{ReplayCheck.DescribeRefusal(unready)}.");
        }

        if (!unready.IsEmpty)
        {
            Key = Key with { Candidate = SwitchoverRules.FindBest(view, ready) };
            checks.Warn($"{Leader} would choose {Key.Candidate}, because {unready[0].Cause}.");
        }

        return checks.Pass($"WAL replay on {string.Join(" and ", ready)} has reached {survey.LeaderPosition}.");
    }

    private bool CheckPoolers(PauseProblem[]? problems)
    {
        if (!PausesPoolers)
        {
            return true;
        }

        if (problems is null)
        {
            return checks.Warn(
                $"The poolers were not checked: POST /blockers to {Leader} failed. Check the REST credentials."
            );
        }

        foreach (var problem in problems)
        {
            checks.Record(
                problem.Aborts ? DryRunStatus.Failed : DryRunStatus.Warning,
                $"{PrintableText.Escape(problem.Text)}."
            );
        }

        return problems.Length > 0 || checks.Pass("Every pooler responds, and no client would prevent its pause.");
    }

    private bool CheckStreaming(List<NodeName> candidates)
    {
        var streaming = candidates.FindAll(survey.ReceivesLeaderWal);
        if (streaming.Count > 0)
        {
            return checks.Pass(
                $"{string.Join(" and ", streaming)} would receive the remaining WAL by streaming replication."
            );
        }

        var faults = string.Join("; ", candidates.Select(DescribeStreamingFault));
        var canBeSent = survey.Cluster.FindMember(Key.Candidate)?.WalKey is not null;
        if (!Key.IsSwitchover && canBeSent && !survey.GetReport(Leader).IsPatroni)
        {
            return checks.Warn(
                $"{faults}, so {Leader} would shut down and send it the remaining WAL. If that fails, {Leader} would start as primary again."
            );
        }

        var outage = Key.IsSwitchover ? "" : $" {Leader} would shut down, wait, and start as primary again.";
        return checks.Fail($"No candidate would receive the remaining WAL: {faults}.{outage}");
    }

    /// <summary>PostgreSQL starts no WAL receiver while replay is blocked, so the query is the cause to name.</summary>
    private string? DescribeStreamingFault(NodeName name) =>
        survey.GetReport(name).Answer is { IsStreaming: false, ReplayBlocker: { } session }
            ? $"{ReplayCheck.DescribeBlockedReplay(name)} of {session}"
            : survey.FindStreamingFault(name);

    /// <summary>The results of the checks that observe the cluster over time.</summary>
    /// <param name="Blockers">Null if the leader was not asked, or has not responded.</param>
    internal sealed record Observations(ImmutableArray<UnreadyCandidate> Lagging, SwitchoverBlockers? Blockers);
}
