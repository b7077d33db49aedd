using System.Security.Cryptography;
using System.Text;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Features;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Rest.PeerClient;
using HaAgent.Runtime.Status;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HaAgent.Checks;

/// <summary>
/// Runs the checks in the background, logs the findings that last, and passes them to the HA loop, which reports them
/// in the member key, the metrics and the events.
/// </summary>
internal sealed partial class FindingPublisher(FeatureContext agent, CheckRunner checks, HttpPeerClient peers)
    : BackgroundService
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
        FindingCatalog.WalNotSaved,
    ];

    private readonly ILogger _logger = agent.Log.CreateLogger("HaAgent.Findings");
    private List<Finding> _previous = [];
    private List<Finding> _loggedWaits = [];

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                var hasNewFinding = _previous.Count > agent.Status.CheckFindings.Count;
                await Task.Delay(hasNewFinding ? ConfirmationDelay : GetTimeToNextRound(), agent.Clock, stoppingToken);
                await PublishAsync(stoppingToken);
            }
            catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                LogInternalError(_logger, e); // An exception would stop the host, and with it PostgreSQL.
            }
        }
    }

    /// <summary>
    /// The members of a cluster use the same moment, so that the leader's poll finds their checks already done.
    /// Different clusters use different moments.
    /// </summary>
    private TimeSpan GetTimeToNextRound()
    {
        var offset = TimeSpan.FromMilliseconds(
            BitConverter.ToUInt16(SHA256.HashData(Encoding.UTF8.GetBytes(agent.Identity.Scope)))
        );
        var delay = Interval - TimeSpan.FromTicks((agent.Clock.GetUtcNow() + offset).Ticks % Interval.Ticks);

        // A timer can fire slightly early.
        return delay < Interval / 10 ? delay + Interval : delay;
    }

    private async Task PublishAsync(CancellationToken cancellationToken)
    {
        var own = await checks.RefreshAsync();
        if (agent.Status.Latest is not { } status)
        {
            return;
        }

        LogBlockingWaits(status);
        var findings =
            status.LastCluster is { } cluster && FindReporter(cluster)?.Name == status.Name
                ? own.Concat(await CheckClusterAsync(status, cluster, cancellationToken))
                : own.Where(finding => finding.Member is not null);
        var current = findings
            .Where(finding =>
                finding.Severity >= Severity.Warning && !status.Settings.SilencedFindings.Contains(finding.Id)
            )
            .ExceptBy(status.Findings.Select(GetKey), GetKey)
            .ToList();
        var lasting = current.IntersectBy(_previous.Select(GetKey), GetKey).ToList();
        foreach (var finding in lasting.ExceptBy(agent.Status.CheckFindings.Select(GetKey), GetKey))
        {
            LogFinding(_logger, finding, finding.Advice, finding.Command);
        }

        (_previous, agent.Status.CheckFindings) = (current, lasting);
    }

    /// <summary>The HA loop logs why it waits, but not the command that ends the wait.</summary>
    private void LogBlockingWaits(NodeStatus status)
    {
        var waits = status
            .Reported.Where(finding => finding.Severity == Severity.Critical && ProtectiveWaits.Contains(finding.Kind))
            .ToList();
        foreach (var finding in waits.ExceptBy(_loggedWaits.Select(GetKey), GetKey))
        {
            LogFinding(_logger, finding, finding.Advice, finding.Command);
        }

        _loggedWaits = waits;
    }

    /// <summary>Returns the one member that reports the findings about the whole cluster.</summary>
    private static Member? FindReporter(ClusterState cluster) =>
        cluster.Members.Prepend(cluster.LeaderMember).FirstOrDefault(member => member is { RunsHaAgent: true });

    private async Task<IEnumerable<Finding>> CheckClusterAsync(
        NodeStatus status,
        ClusterState cluster,
        CancellationToken cancellationToken
    )
    {
        // Without the DCS, this member may be the one that is cut off, and another may report instead.
        if (status.Cluster is null)
        {
            return [];
        }

        var survey = await ClusterSurvey.CollectAsync(
            status.Scope,
            cluster,
            status.Settings,
            member => peers.GetReportAsync(member, cancellationToken),
            agent.Clock
        );

        // Behind NAT, a member may not reach its own published address.
        if (survey.GetReport(status.Name).Error is not null)
        {
            return [];
        }

        // Each member reports its own findings.
        var reported = survey.Reports.SelectMany(report => report.Findings ?? []);
        return ClusterFindings.Find(survey).ExceptBy(reported.Select(GetKey), GetKey);
    }

    private static (string, string?) GetKey(Finding finding) => finding.Key;

    [LoggerMessage(
        EventId = 7700,
        Level = LogLevel.Warning,
        Message = "Finding {Finding}. {Advice} Command: {Command}"
    )]
    private static partial void LogFinding(ILogger logger, Finding finding, string? advice, string? command);

    [LoggerMessage(EventId = 7701, Level = LogLevel.Error, Message = "The findings could not be published")]
    private static partial void LogInternalError(ILogger logger, Exception exception);
}
