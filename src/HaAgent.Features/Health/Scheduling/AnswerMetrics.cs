using System.Runtime.CompilerServices;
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

    /// <summary>Prometheus ignores a sample after five minutes, so a useful scrape interval is shorter.</summary>
    private static readonly TimeSpan MaxScrapeInterval = TimeSpan.FromMinutes(5);

    private volatile TimedSurvey? _last;
    private volatile StrongBox<Instant>? _scrapedAt;

    /// <summary>Whether a monitoring system reads this member's metrics.</summary>
    public bool IsScraped => _scrapedAt is { } time && Instant.Now(clock) - time.Value < MaxScrapeInterval;

    /// <param name="survey">The responses that have just arrived; null if they are unusable.</param>
    /// <param name="isRefreshed">Whether the members have repeated their outdated checks for these responses.</param>
    public void Remember(ClusterSurvey? survey, bool isRefreshed) =>
        _last = survey is null ? null : new(survey, Instant.Now(clock), isRefreshed);

    public void Write(MetricsWriter metrics, NodeStatus status)
    {
        _scrapedAt = new(Instant.Now(clock));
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

        var reports = last.Survey.Reports.Select(report =>
            Update(report.AgedBy(now - last.At), isOwn: report.Name == status.Name, last.IsRefreshed)
        );
        return ClusterFindings.Assess(last.Survey with { Reports = [.. reports] });
    }

    private MemberReport Update(MemberReport report, bool isOwn, bool isRefreshed)
    {
        // Unless the poll has refreshed it, the state of a DCS server can be ten minutes old.
        var voters = report.Readings.DcsVoters?.Select(voter => isRefreshed ? voter : voter with { IsHealthy = null });

        // This member's other checks run more often than the poll.
        var readings = isOwn ? checks.GetReadings() : report.Readings;
        return report with
        {
            Findings = isOwn ? [.. checks.GetFindings()] : report.Findings,
            Readings = readings with { DcsVoters = voters?.ToArray() },
        };
    }

    private sealed record TimedSurvey(ClusterSurvey Survey, Instant At, bool IsRefreshed);
}
