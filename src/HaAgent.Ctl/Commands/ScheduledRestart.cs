using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary>Detects and cancels a member's scheduled restart.</summary>
internal static class ScheduledRestart
{
    private const string Action = "flush scheduled restart";

    public static bool IsOn(Member member) =>
        StoredJson.Object(member.Raw)["scheduled_restart"] is JsonObject { Count: > 0 };

    /// <summary>Cancels the member's scheduled restart.</summary>
    /// <param name="silent">Whether to omit the success message.</param>
    public static async Task DeleteAsync(
        CtlContext context,
        ActionReport report,
        Member member,
        bool silent,
        CancellationToken cancellationToken
    )
    {
        var answer = await context.Api.SendAsync(
            HttpMethod.Delete,
            member,
            "restart",
            body: null,
            MemberApi.Promptly,
            cancellationToken
        );
        report.Tell(member, Action, answer, silent);
    }
}
