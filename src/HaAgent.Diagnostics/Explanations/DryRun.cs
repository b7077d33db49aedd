using System.Collections.Immutable;
using HaAgent.Core.Node;
using HaAgent.Core.Rules.Election;
using HaAgent.Core.Rules.Slots;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Requests;
using HaAgent.Model.Cluster;
using HaAgent.Model.Diagnosis;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Explanations;

/// <summary>
/// Predicts a switchover or a manual failover by evaluating the admission checks, the leader's rules and the election
/// on a survey. The request is not sent, so a dry run is harmless whatever agent the leader runs.
/// </summary>
public sealed class DryRun
{
    /// <summary>The version of the imagined <c>/failover</c> key. No leader has attempted it before.</summary>
    private static readonly DcsVersion RequestVersion = new(long.MaxValue);

    private readonly ClusterSurvey _survey;
    private readonly OperatorRequest _request;
    private readonly DryRunChecks _checks = new();
    private readonly DryRunAdmission _admission;
    private readonly DryRunHandover _handover;

    private DryRun(ClusterSurvey survey, OperatorRequest request, FailoverRequest key)
    {
        _survey = survey;
        _request = request;
        _admission = new DryRunAdmission(survey, request, key, _checks);
        _handover = new DryRunHandover(survey, key, _checks);
    }

    private NodeName Leader => _survey.Cluster.LeaderName;

    private string Action => _request is OperatorRequest.Switchover ? "switchover" : "failover";

    /// <summary>Whether the leader's server runs, so that the leader would hand over all of its WAL.</summary>
    private bool IsHandover => _survey.LeaderPosition.IsKnown;

    /// <summary>The requested candidate, or the one that the leader would choose; may be no name.</summary>
    private NodeName Candidate => _handover.Key.Candidate;

    private ClusterState ClusterWithRequest => _survey.Cluster with { Failover = _handover.Key };

    /// <summary>Predicts the result of a request, and observes replay and the poolers for some seconds.</summary>
    /// <param name="surveyAgain">Polls the members again.</param>
    /// <param name="askLeader">Sends <c>POST /blockers</c> to the given member. Returns null on failure.</param>
    public static async Task<DryRunResult> RunAsync(
        ClusterSurvey survey,
        OperatorRequest request,
        Func<Task<ClusterSurvey>> surveyAgain,
        Func<Member, Task<SwitchoverBlockers?>> askLeader,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var first = Create(survey, request);
        var result = first.Run();
        if (!result.WouldSucceed)
        {
            return result;
        }

        // The survey alone shows no obstacle. Observe the cluster, and repeat the prediction with the results.
        var canAskLeader = first.IsHandover && !survey.GetReport(first.Leader).IsPatroni;
        var blockers =
            canAskLeader && survey.Cluster.LeaderMember is { } leader
                ? askLeader(leader)
                : Task.FromResult<SwitchoverBlockers?>(null);
        DryRunHandover.Observations? observations = null;
        var candidates = first._handover.CheckedCandidates;
        if (candidates.Count > 0)
        {
            var lagging = await ReplayCheck.FindLaggingAsync(
                survey.LeaderPosition,
                PollAsync,
                clock,
                cancellationToken
            );
            observations = new DryRunHandover.Observations(lagging, await blockers);
        }

        var unlogged = (await blockers)?.UnloggedTables ?? UnloggedTables.NotReported;
        return Create(survey, request).Run(observations, unlogged);

        async Task<ImmutableArray<PeerReading>> PollAsync()
        {
            var latest = await surveyAgain();
            var now = Instant.Now(clock);
            return [.. candidates.Select(name => new PeerReading(name, now, latest.GetReport(name).Response))];
        }
    }

    /// <summary>Returns why a manual failover would discard WAL of another member; null if it would not.</summary>
    public static string? FindDiscardedWal(ClusterSurvey survey, NodeName candidate)
    {
        var view = ReconstructedView.CreateAfterPoll(
            survey,
            survey.LeaderPosition.IsKnown ? survey.Cluster.LeaderName : candidate
        );
        return FailoverLoss.Find(view, candidate) is { } loss ? view.Describe(loss) : null;
    }

    /// <param name="request">A switchover or a failover. A scheduled request is checked as if it were due.</param>
    /// <exception cref="ArgumentException">The request is of another type.</exception>
    internal static DryRun Create(ClusterSurvey survey, OperatorRequest request) =>
        request switch
        {
            OperatorRequest.Switchover switchover => new DryRun(
                survey,
                switchover,
                new(survey.Cluster.LeaderName, switchover.Candidate, ScheduledAt: null, RequestVersion)
                {
                    AllowSlotLoss = switchover.AllowSlotLoss,
                    Site = switchover.Site,
                }
            ),
            OperatorRequest.Failover failover => new DryRun(
                survey,
                failover,
                new(NodeName.None, failover.Candidate, ScheduledAt: null, RequestVersion)
                {
                    AllowDataLoss = failover.AllowDataLoss,
                }
            ),
            _ => throw new ArgumentException("The request is neither a switchover nor a failover.", nameof(request)),
        };

    /// <summary>Predicts the result from the survey, without any request. Call it only once.</summary>
    internal DryRunResult Run() => Run(observations: null, UnloggedTables.None);

    private DryRunResult Run(DryRunHandover.Observations? observations, UnloggedTables unlogged)
    {
        var isAccepted = _admission.Run() && CheckSlotsInUse() && (!IsHandover || _handover.Run(observations));
        var successors = isAccepted && !_checks.HasFailed ? CheckElection() : [];
        if (successors.IsEmpty)
        {
            var cause = _checks.FirstFailure;
            CheckProblems(Candidate.IsNone ? [.. _survey.Followers] : [Candidate]);
            return new(
                WouldSucceed: false,
                $"The {Action} would fail. {cause}",
                Successors: [],
                _checks.All,
                Steps: []
            );
        }

        var outcome = ClusterExplainer.DescribeSuccessors(_survey, successors);
        var loss = IsHandover ? "No WAL would be lost." : ClusterExplainer.DescribeLoss(_survey, successors);
        ImmutableArray<NodeName> names = [.. successors.Select(successor => successor.Name)];
        var caveat = CheckUnloggedTables(unlogged) + CheckProblems(names) + CheckQuorum();
        if (!IsHandover)
        {
            caveat += " This assumes that the previous primary has stopped.";
        }

        if (SlotLoss.Describe(_survey.Cluster, _survey.Settings, names) is { } slots)
        {
            _checks.Warn($"With this {Action}, {slots}.");
            caveat += " Replication slots would be lost; see the warnings.";
        }

        return new(
            WouldSucceed: true,
            $"The {Action} would succeed: {outcome}. {loss}{caveat}",
            [.. names.Select(name => name.Value)],
            _checks.All,
            [.. DryRunSteps.List(_survey, _request is OperatorRequest.Switchover, names)]
        );
    }

    /// <summary>Repeats the check of <c>haagentctl switchover</c>, which the leader does not make.</summary>
    private bool CheckSlotsInUse()
    {
        if (_request is not OperatorRequest.Switchover { AllowSlotLoss: false } switchover)
        {
            return true;
        }

        var candidates = Candidate.IsNone ? SlotFindings.GetCandidates(_survey.Cluster, switchover.Site) : [Candidate];
        return SlotsInUse.FindRefusal(_survey.Cluster, candidates) is not { } refusal
            || _checks.Fail($"It is refused, because {refusal}.");
    }

    /// <returns>A sentence to append to the summary, or an empty string.</returns>
    private string CheckUnloggedTables(UnloggedTables unlogged)
    {
        // A standby cluster has no unlogged rows to lose.
        if (_survey.Settings.Standby is not null || unlogged.Describe() is not { } tables)
        {
            return "";
        }

        _checks.WarnFirst($"The {Action} would empty {tables}.");
        return unlogged.Count > 0 ? " All unlogged tables would be emptied." : "";
    }

    /// <summary>A leader change needs no host to stop, but it often prepares for that.</summary>
    /// <returns>A sentence to append to the summary, or an empty string.</returns>
    private string CheckQuorum()
    {
        if (FailoverForecast.Predict(_survey).Quorum != QuorumOutcome.Lost)
        {
            return "";
        }

        _checks.Warn($"If {Leader} failed now, no member would be promoted ({FailoverForecast.QuorumLoss}).");
        return $" Keep the host of {Leader} running: the DCS needs it for its quorum.";
    }

    /// <summary>Warns of the findings about the cluster, the leader and its successors.</summary>
    /// <returns>A sentence to append to the summary, or an empty string.</returns>
    private string CheckProblems(ImmutableArray<NodeName> successors)
    {
        var involved = successors.Add(Leader).Select(name => name.Value).ToList();
        var problems = ClusterFindings
            .Assess(_survey)
            .Problems.Where(problem => problem.Findings.Any(IsRelevant))
            .ToList();
        problems.ForEach(problem => _checks.Warn($"{problem.Summary}."));
        return problems.Count == 0 ? "" : " However, the cluster has a problem; see the warnings.";

        // The other checks have decided on the candidates by the rules of this request, not those of a failure.
        bool IsRelevant(Finding finding) =>
            finding.IsFault
            && finding.Kind != FindingCatalog.NoFailoverCandidate
            && (finding.Member is null || involved.Contains(finding.Member));
    }

    /// <summary>Runs the election that follows, and returns its winners. Records a failure if there is none.</summary>
    private ImmutableArray<CandidateForecast> CheckElection()
    {
        var forecasts = (
            IsHandover
                ? PredictAfterRelease()
                : FailoverForecast.PredictElection(_survey with { Cluster = ClusterWithRequest })
        ).RemoveAll(forecast => !Candidate.IsNone && forecast.Name != Candidate);
        var successors = forecasts.RemoveAll(forecast => forecast.Verdict != MemberVerdict.Successor);
        if (successors.IsEmpty)
        {
            foreach (var forecast in forecasts)
            {
                foreach (var condition in forecast.FailedConditions)
                {
                    _checks.Fail($"{forecast.Name}: {condition}");
                }
            }

            _checks.Fail("No candidate would acquire the leader lock.");
            return [];
        }

        _checks.Pass(
            $"{string.Join(" or ", successors.Select(successor => successor.Name))} would acquire the leader lock."
        );
        return successors;
    }

    /// <summary>Predicts the election after the leader has sent its WAL, stopped, and released the lock.</summary>
    private ImmutableArray<CandidateForecast> PredictAfterRelease()
    {
        // The shutdown checkpoint advances the WAL, so a member that receives no WAL always falls behind.
        var cluster = ClusterWithRequest;
        var final = new Lsn(_survey.LeaderPosition.Value + 1);
        var reports = _survey.Reports.Select(report =>
            report.Answer is { InRecovery: true } answer && _survey.ReceivesLeaderWal(report.Name)
                ? report with
                {
                    Response = answer with { Position = final, Replayed = Lsn.Min(answer.Replayed, final) },
                }
                : report
        );
        var released = cluster with
        {
            Leader = null,
            // A handover implies a leader key.
            VanishedLock = new VanishedLock(cluster.Leader!, LockEndCause.Released, IsLeaseAlive: true),
            Members =
            [
                .. cluster.Members.Select(member =>
                    member.Name == Leader ? member with { State = PostgresState.Stopped } : member
                ),
            ],
            Status = cluster.Status with
            {
                Optime = final,
                FinalTimeline = _survey.GetReport(Leader).Answer?.Timeline ?? Timeline.Unknown,
            },
        };
        return ElectionForecast.Predict(_survey with { Reports = [.. reports] }, released);
    }
}
