using HaAgent.Diagnostics.Explanations;
using HaAgent.Hosting.Rest.PeerClient;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>Polls all members for the findings that only the whole cluster shows. One member does this.</summary>
internal static class ClusterCheck
{
    public static NodeCheck Create(HttpPeerClient peers, AnswerMetrics answers, TimeProvider clock) =>
        new("the cluster", Question.Failover, CheckSchedule.Periodic, context =>
            RunAsync(context, peers, answers, clock)
        )
        {
            // Without the DCS, this member may be the one that is cut off, and another may report instead.
            AppliesTo = context => context.Status.Cluster is not null && IsReporter(context),
            MayBlock = false,
        };

    /// <summary>Returns whether this member reports the findings about the cluster and about other members.</summary>
    public static bool IsReporter(CheckContext context) =>
        context.Status.LastCluster is { } cluster
        && cluster.Members.Prepend(cluster.LeaderMember).FirstOrDefault(member => member is { RunsHaAgent: true })?.Name
            == context.Status.Name;

    /// <summary>
    /// Returns a text that changes when the replication state changes in a way that can affect a failover.
    /// </summary>
    public static string DescribeReplication(CheckContext context)
    {
        var cluster = context.Status.Cluster ?? ClusterState.Empty;
        var sql = context.Status.Postgres.Sql as SqlReading.Answered;
        var maxLag = context.Status.Settings.MaximumLagOnFailover.Value;
        IEnumerable<object?> parts =
        [
            (
                cluster.Sync.Version,
                cluster.Failover.Version,
                cluster.RecreatedSlots.Slots.Length,
                cluster.Unreadable.Length
            ),
            .. cluster.Members.Select(member =>
                (object)
                    (
                        member.ReplicationState,
                        member.Tags.NoFailover,
                        member.PendingRestart,
                        member.HasWriteFault,
                        member.EarlyTakeover
                    )
            ),
            .. sql?.WalSenders.Select(sender =>
                (object)(sender.Pid, GetBacklogStart(sender), sql.Position.AheadOf(sender.Replayed).Value > maxLag)
            )
                ?? [],
        ];
        return string.Join(' ', parts);
    }

    /// <summary>Returns the replay LSN of a replica that has WAL left to replay; otherwise an unknown LSN.</summary>
    /// <remarks>
    /// A busy replica has replay lag both before and after replay is paused, so the presence of lag shows no change.
    /// </remarks>
    private static Lsn GetBacklogStart(WalSender sender) =>
        sender.Replayed < sender.Flushed ? sender.Replayed : Lsn.Unknown;

    private static async Task<IEnumerable<Finding>> RunAsync(
        CheckContext context,
        HttpPeerClient peers,
        AnswerMetrics answers,
        TimeProvider clock
    )
    {
        // A current forecast costs each member a survey of the DCS servers, so it is made only if it is read.
        var refreshes = answers.IsScraped || context.IsRequested;
        var status = context.Status;
        var survey = await ClusterSurvey.CollectAsync(
            status.Scope,
            status.Cluster ?? ClusterState.Empty,
            status.Settings,
            member => peers.GetReportAsync(member, refreshes, CancellationToken.None),
            clock
        );

        // Behind NAT, a member may not reach its own published address.
        var isUsable = survey.GetReport(status.Name).Error is null;
        answers.Remember(isUsable ? survey : null, refreshes);
        if (!isUsable)
        {
            return context.Earlier;
        }

        // Each member reports its own findings.
        var reported = survey.Reports.SelectMany(report => report.Findings ?? []).Select(finding => finding.Key);
        return ClusterFindings
            .Find(survey)
            .ExceptBy(reported, finding => finding.Key)
            .Select(finding => status.Settings.Platform.Adapt(finding, status.Scope));
    }
}
