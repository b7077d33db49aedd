using HaAgent.Diagnostics.Explanations;
using HaAgent.Hosting.Rest.Metrics;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Writes the answers as a metric, on the member that runs the <see cref="ClusterCheck"/>.</summary>
/// <remarks>The answers are derived when the metric is written, so a check that has stopped leaves no "yes".</remarks>
internal sealed class AnswerMetrics(CheckRunner checks, TimeProvider clock)
{
    private static readonly AnswerSources NotPolled = AnswerSources.None(
        NotObserved.Failed("the members have not been polled", "Run haagentctl doctor.")
    );

    private volatile TimedSurvey? _last;

    /// <param name="survey">The responses that have just arrived; null if they are unusable.</param>
    public void Remember(ClusterSurvey? survey) => _last = survey is null ? null : new(survey, Instant.Now(clock));

    public void Write(MetricsWriter metrics, NodeStatus status)
    {
        var isReporter = checks.CreateContext() is { } context && ClusterCheck.IsReporter(context);
        metrics.WritePresent(
            "haagent_answer",
            "Value is 1 for the answer to each question of haagentctl doctor. One member reports it.",
            from answer in isReporter ? Assess(status).Answers : []
            select new[]
            {
                ("question", answer.Question.ToString().ToLowerInvariant()),
                (
                    "answer",
                    answer.Answer == AnswerKind.AtRisk ? "at_risk" : answer.Answer.ToString().ToLowerInvariant()
                ),
                ("severity", answer.Severity.ToString().ToLowerInvariant()),
            }
        );
    }

    private Assessment Assess(NodeStatus status)
    {
        var now = Instant.Now(clock);
        var cluster = status.IsStale(now) ? null : status.Cluster;
        if (_last is not { } last || cluster?.LeaderName != last.Survey.Cluster.LeaderName)
        {
            return Assessment.Create(NotPolled, checks.GetFindings(), []);
        }

        // This member's own checks run more often than the poll.
        var reports =
            from report in last.Survey.Reports
            let aged = report.AgedBy(now - last.At)
            select report.Name == status.Name
                ? aged with
                {
                    Findings = [.. checks.GetFindings()],
                    Readings = checks.GetReadings(),
                }
                : aged;
        return ClusterFindings.Assess(last.Survey with { Reports = [.. reports] });
    }

    private sealed record TimedSurvey(ClusterSurvey Survey, Instant At);
}
