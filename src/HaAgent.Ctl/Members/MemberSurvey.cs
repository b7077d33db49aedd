using HaAgent.Ctl.Execution;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Members;

/// <summary>Collects the reports of several members.</summary>
internal static class MemberSurvey
{
    private const int MaxQueryLength = 500;

    /// <summary>Polls the members of a cluster for the election forecast.</summary>
    public static Task<ClusterSurvey> CollectAsync(CtlContext context, ClusterState cluster)
    {
        var config = ClusterConfig.From(cluster);
        var settings = (config.Settings ?? HaSettings.Default) with
        {
            Pause = config.Modes.IsPaused,
            Platform = context.Platform,
        };
        return ClusterSurvey.CollectAsync(
            context.ClusterName,
            cluster,
            settings,
            member => FetchAsync(context, member),
            context.Clock
        );
    }

    /// <summary>Requests the reports of one agent, and of the members that this agent last saw in the DCS.</summary>
    /// <returns>The reports, sorted by name.</returns>
    public static async Task<MemberReport[]> FetchThroughAsync(CtlContext context, string apiUrl)
    {
        var (first, others) = await AskForMembersAsync(context, apiUrl);
        var reports = await Task.WhenAll(others.Select(member => FetchAsync(context, member)));
        return [.. reports.Append(first).OrderBy(report => report.Name.Value, StringComparer.Ordinal)];
    }

    /// <summary>Requests the report of one agent, which lists the members that it last saw in the DCS.</summary>
    /// <returns>The report, named by the URL if the agent does not respond, and the other members.</returns>
    public static async Task<(MemberReport Report, Member[] Others)> AskForMembersAsync(CtlContext context, string url)
    {
        var report = await FetchAsync(context, new Member { Name = NodeName.None, ApiUrl = url });
        var others =
            from known in report.KnownMembers
            where known.Key != report.Name.Value
            select new Member { Name = new(known.Key), ApiUrl = known.Value };
        return (report.Name.IsNone ? report with { Name = new(url) } : report, [.. others]);
    }

    /// <summary>Prints the queries that block WAL replay on the candidates of a refused leader change.</summary>
    /// <param name="candidate">Null or empty if every standby is a candidate.</param>
    /// <remarks>The refusal itself lacks their text, because it also appears in the event journal.</remarks>
    public static async Task PrintBlockingQueriesAsync(CtlContext context, ClusterState cluster, string? candidate)
    {
        var members = MemberSelection.FindMatching(cluster, "replica", candidate is "" ? null : candidate);
        var lines = await Task.WhenAll(members.Where(member => member.RunsHaAgent).Select(DescribeAsync));
        context.Terminal.Out.Write(string.Concat(lines.SelectMany(line => line)));

        async Task<IEnumerable<string>> DescribeAsync(Member member)
        {
            var isBlocked = (await FetchAsync(context, member)).Answer?.ReplayBlocker is not null;
            var blockers = isBlocked ? await context.Api.GetBlockersAsync(member, context.Cancellation) : null;
            return from query in blockers?.Queries ?? []
                select $"Blocking query on {member.Name}: {PrintableText.Excerpt(query, MaxQueryLength)}\n";
        }
    }

    /// <summary>Requests the report of one member. An error is returned in the report.</summary>
    public static async Task<MemberReport> FetchAsync(CtlContext context, Member member)
    {
        var reply = await context.Api.GetAsync(member, "why", MemberReport.Timeout, context.Cancellation);
        return MemberReport.FromReply(member.Name, reply.Status, reply.Text);
    }
}
