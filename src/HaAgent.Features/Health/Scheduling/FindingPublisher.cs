using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Findings;
using HaAgent.Platform.Threading;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>
/// Runs the checks in the background, logs the findings that last, and passes them to the HA loop, which reports them
/// in the member key, the metrics and the events.
/// </summary>
internal sealed partial class FindingPublisher(
    StatusCache statuses,
    TimeProvider clock,
    ILoggerFactory logs,
    CheckRunner checks,
    HttpPeerClient peers,
    AnswerMetrics answers
) : BackgroundService
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>A new finding must still be there after this time, which a switchover or a restart is not.</summary>
    private static readonly TimeSpan ConfirmationDelay = TimeSpan.FromSeconds(6);

    /// <summary>The findings of the HA loop that, if critical, mean that a protective wait blocks all writes.</summary>
    private static readonly FindingKind[] ProtectiveWaits =
    [
        FindingCatalog.ElectionBlocked,
        FindingCatalog.NewerHistory,
        FindingCatalog.DataUnusable,
        FindingCatalog.RepairFailing,
    ];

    private readonly ILogger _logger = logs.CreateLogger("HaAgent.Findings");
    private readonly ScheduledCheck _clusterCheck = new(ClusterCheck.Create(peers, answers, clock), clock);
    private List<Finding> _previous = [];
    private List<Finding> _loggedWaits = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                var hasNewFinding = _previous.Count > statuses.CheckFindings.Count;
                await Task.Delay(hasNewFinding ? ConfirmationDelay : Interval, clock, stoppingToken);
                await PublishAsync().WaitAsync(stoppingToken);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // An exception would stop the host, and with it PostgreSQL.
                BackgroundTask.Report(e, "running the checks", _logger);
            }
        }
    }

    private async Task PublishAsync()
    {
        await checks.RunDueAsync(isRead: false);
        if (checks.CreateContext() is not { } context)
        {
            return;
        }

        var status = context.Status;

        LogBlockingWaits(status);

        // One member reports the findings about the cluster and about other members, so that each appears once.
        var isReporter = ClusterCheck.IsReporter(context);
        var situation = isReporter ? checks.DescribeSituation(context) + ClusterCheck.DescribeReplication(context) : "";
        await _clusterCheck.RunIfDueAsync(context, situation);
        var findings = checks
            .GetFindings()
            .Where(CheckRunner.IsPublic)
            .Where(finding => isReporter || finding.Member == status.Name.Value)
            .Concat(_clusterCheck.GetFindings(context));

        // Omit what the HA loop reports itself, and the details, which are confidential.
        var current = findings
            .Where(finding =>
                finding.Severity >= Severity.Warning && !status.Settings.SilencedFindings.Contains(finding.Id)
            )
            .OrderByDescending(finding => finding.Severity)
            .ExceptBy(status.Findings.Select(GetKey), GetKey)
            .Select(finding => finding with { Detail = null })
            .ToList();

        // Publish only what the previous round has found too, and log it once.
        var lasting = current.IntersectBy(_previous.Select(GetKey), GetKey).ToList();
        foreach (var finding in lasting.ExceptBy(statuses.CheckFindings.Select(GetKey), GetKey))
        {
            var printable = finding.ToPrintable();
            LogFinding(_logger, printable, printable.DescribeRemedy());
        }

        _previous = current;
        statuses.CheckFindings = lasting;
    }

    /// <summary>The HA loop logs why it waits, but not the command that ends the wait.</summary>
    private void LogBlockingWaits(NodeStatus status)
    {
        var waits = status
            .UnsilencedFindings.Where(finding =>
                finding.Severity == Severity.Critical && ProtectiveWaits.Contains(finding.Kind)
            )
            .ToList();
        foreach (var finding in waits.ExceptBy(_loggedWaits.Select(GetKey), GetKey))
        {
            LogFinding(_logger, finding, finding.DescribeRemedy());
        }

        _loggedWaits = waits;
    }

    private static (string, string?) GetKey(Finding finding) => finding.Key;

    [LoggerMessage(EventId = 7700, Level = LogLevel.Warning, Message = "Finding {Finding}. {Advice}")]
    private static partial void LogFinding(ILogger logger, Finding finding, string? advice);
}
