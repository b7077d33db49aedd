using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Rest;

/// <summary>Requests the members' reports for <c>why</c> and for dry runs. Only GET requests are sent.</summary>
internal static class MemberSurvey
{
    /// <summary>Requests one member's report. Network errors and timeouts are returned in the report.</summary>
    public static async Task<MemberReport> FetchAsync(MemberApi api, Member member, CancellationToken cancellationToken)
    {
        // An older agent treats /why as a health check, which it serves from a cache. Its /patroni is current.
        var report = await FetchAsync(api, member, "why", cancellationToken);
        return report is { Error: null, Knowledge: null, IsPatroni: false }
            ? await FetchAsync(api, member, "patroni", cancellationToken)
            : report;
    }

    /// <summary>Requests the reports of one agent, and of the members that this agent last saw in the DCS.</summary>
    /// <returns>The reports, sorted by name. The first agent is named by its URL if it does not respond.</returns>
    public static async Task<MemberReport[]> FetchThroughAsync(
        MemberApi api,
        string apiUrl,
        CancellationToken cancellationToken
    )
    {
        var (first, others) = await AskForMembersAsync(api, apiUrl, cancellationToken);
        var reports = await Task.WhenAll(others.Select(member => FetchAsync(api, member, cancellationToken)));
        return [.. reports.Append(first).OrderBy(report => report.Name.Value, StringComparer.Ordinal)];
    }

    /// <summary>Requests the report of one agent, which lists the members that it last saw in the DCS.</summary>
    /// <returns>The report, named by the URL if the agent does not respond, and the other members.</returns>
    public static async Task<(MemberReport Report, Member[] Others)> AskForMembersAsync(
        MemberApi api,
        string apiUrl,
        CancellationToken cancellationToken
    )
    {
        var report = await FetchAsync(api, new Member { Name = NodeName.None, ApiUrl = apiUrl }, cancellationToken);
        var others =
            from known in report.KnownMembers
            where known.Key != report.Name.Value
            select new Member { Name = new(known.Key), ApiUrl = known.Value };
        return (report.Name.IsNone ? report with { Name = new(apiUrl) } : report, [.. others]);
    }

    private static async Task<MemberReport> FetchAsync(
        MemberApi api,
        Member member,
        string endpoint,
        CancellationToken cancellationToken
    ) =>
        await api.GetOnceAsync(member, endpoint, MemberReport.Timeout, cancellationToken) switch
        {
            MemberApiResult.Responded(_, var body) => MemberReport.Parse(member.Name, body),
            MemberApiResult.Unreachable(var reason) => MemberReport.Unreachable(member.Name, reason),
            MemberApiResult.NoResponse(var reason) => MemberReport.Unreachable(member.Name, reason),
            _ => throw new System.Diagnostics.UnreachableException(),
        };
}
