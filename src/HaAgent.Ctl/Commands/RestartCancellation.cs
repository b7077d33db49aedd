using System.Text.Json.Nodes;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Commands;

/// <summary>Detects and cancels a member's scheduled restart.</summary>
internal static class RestartCancellation
{
    private const string Action = "flush scheduled restart";

    public static bool HasScheduledRestart(Member member) =>
        LenientJson.ParseObject(member.Raw)["scheduled_restart"] is JsonObject { Count: > 0 };

    /// <summary>Cancels the member's scheduled restart.</summary>
    /// <param name="quiet">Whether to omit the success message.</param>
    public static async Task CancelAsync(
        CtlContext context,
        ActionReport report,
        Member member,
        bool quiet,
        CancellationToken cancellationToken
    )
    {
        var response = await context.Api.SendAsync(
            HttpMethod.Delete,
            member,
            "restart",
            body: null,
            MemberApi.DefaultTimeout,
            cancellationToken
        );
        report.Print(member, Action, response, quiet);
    }
}
