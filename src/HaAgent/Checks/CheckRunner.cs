using HaAgent.Model.Findings;
using HaAgent.ProcessOptions;
using HaAgent.Runtime.Status;

namespace HaAgent.Checks;

/// <summary>Runs this member's checks, apart from the HA loop. See docs/adr/0067-one-catalog-of-findings.md.</summary>
internal sealed class CheckRunner(
    IEnumerable<NodeCheck> checks,
    StatusCache status,
    AgentOptions options,
    TimeProvider clock
)
{
    /// <summary>Well below the two seconds that a client waits for a member's report.</summary>
    private static readonly TimeSpan MaxReportDelay = TimeSpan.FromMilliseconds(400);

    private readonly List<ScheduledCheck> _checks = [.. checks.Select(check => new ScheduledCheck(check, clock))];
    private volatile AgentOptions _options = options;
    private int _reloadCount;

    private CheckContext? Context => status.Latest is { } latest ? new(latest, _options) : null;

    public void ApplyOptions(AgentOptions reloaded)
    {
        _options = reloaded;
        Interlocked.Increment(ref _reloadCount);
    }

    /// <summary>Starts the checks that are due, waits briefly for them, and returns the public findings.</summary>
    public async Task<Finding[]> RefreshAsync()
    {
        if (Context is { } context)
        {
            // A login would compete with a switchover, and its result would be outdated at once.
            var situation = DescribeSituation(context);
            var runs = _checks
                .Where(check =>
                    !context.Status.HasProcedure || check is not { Schedule: CheckSchedule.Rare, HasResult: true }
                )
                .Select(check => check.RunIfDueAsync(context, situation));
            await Task.WhenAll(runs)
                .WaitAsync(MaxReportDelay, clock)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return [.. GetFindings().Select(finding => finding with { Detail = null })];
    }

    /// <summary>Runs every check now, and returns the findings with their confidential details.</summary>
    public async Task<Finding[]> RunAllAsync()
    {
        if (Context is { } context)
        {
            var situation = DescribeSituation(context);
            await Task.WhenAll(_checks.Select(check => check.RunAgainAsync(context, situation)));
        }

        return [.. GetFindings()];
    }

    private IEnumerable<Finding> GetFindings() =>
        Context is not { Status: var node } context
            ? []
            : node
                .Findings.Concat(_checks.SelectMany(check => check.GetFindings(context)))
                .Select(finding =>
                    finding.From(node.Name).ToPrintable() with
                    {
                        IsSilenced = node.Settings.SilencedFindings.Contains(finding.Id),
                    }
                );

    /// <summary>Includes the faults that cheap checks find, so that the rare checks look for their cause.</summary>
    private string DescribeSituation(CheckContext context)
    {
        var (node, cluster) = (context.Status, context.Status.LastCluster);
        var faults = _checks
            .Where(check => check.Schedule == CheckSchedule.Continuous)
            .SelectMany(check => check.GetFindings(context))
            .Concat(node.Findings)
            .Where(finding => finding.IsFault);
        IEnumerable<object?> parts =
        [
            (_reloadCount, node.Role, node.State, node.LastReplicationState, node.PendingRestart.Length),
            (
                node.Cluster?.LeaderName,
                cluster?.ConfigVersion,
                cluster?.Operations.Last is { IsRunning: false } ended ? ended.StartedAt : default,
                cluster?.Operations.Backups.Last is { IsRunning: false } backup ? backup.StartedAt : default
            ),
            .. (cluster?.Members ?? []).Select(member => $"{member.Name} {member.Role} {member.State}"),
            .. faults.Select(finding => finding.Id),
        ];
        return string.Join(' ', parts);
    }
}
