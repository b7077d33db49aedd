using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Rest;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Doctor;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Members;

/// <summary>Asks the members for the clients that hold up a switchover.</summary>
internal static class BlockerReport
{
    private const int MaxLineLength = 500;

    /// <returns>Null if the member does not respond, or refuses the request.</returns>
    public static async Task<SwitchoverBlockers?> FetchAsync(
        CtlContext context,
        Member member,
        CancellationToken cancellationToken
    )
    {
        var response = await context.Api.SendAsync(
            HttpMethod.Post,
            member,
            SwitchoverBlockers.Path,
            [],
            SwitchoverBlockers.Timeout,
            cancellationToken
        );
        return response is MemberApiResult.Responded(200, var body) ? SwitchoverBlockers.Parse(body) : null;
    }

    /// <summary>Prints the queries to which a refusal refers.</summary>
    /// <remarks>The refusal itself lacks their text, because it also appears in the event journal.</remarks>
    public static async Task PrintQueriesAsync(
        CtlContext context,
        ClusterState cluster,
        string refusal,
        CancellationToken cancellationToken
    )
    {
        foreach (var member in cluster.Members.Where(member => ReplayCheck.ReportsQueryOn(refusal, member.Name)))
        {
            foreach (var query in (await FetchAsync(context, member, cancellationToken))?.Queries ?? [])
            {
                context.Terminal.WriteLine(
                    $"Blocking query on {member.Name}: {PrintableText.Excerpt(query, MaxLineLength)}"
                );
            }
        }
    }
}
