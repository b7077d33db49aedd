using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary><c>reload</c>: makes members reload their local configuration.</summary>
internal sealed class ReloadCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "reload",
            "Reload the local configuration of members.",
            [CommonOptions.OptionalCluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Role, CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            PatronictlArguments = [CommonOptions.Cluster, CommonOptions.Members],
            Details =
            [
                "Each member rereads its configuration file within loop_wait seconds. The list command then shows "
                    + "any changes that require a restart of PostgreSQL.",
                "The command fails if a member rejects its file, or if the file changes a setting in bootstrap.dcs "
                    + "that protects data, because only edit-config can apply that.",
            ],
            Examples = [new CommandExample("reload demo node2", "Reload only node2.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.SelectClusterAsync(context, args);
        var members = MemberSelection.PrintAndSelect(context, args, cluster, names);
        await MemberSelection.ConfirmAsync(context, "reload", members);
        var loopWait = ClusterConfig.From(cluster).LoopWaitSeconds;
        var report = new ActionReport(context);
        foreach (var member in members)
        {
            var path = member.RunsHaAgent && !context.IsPatronictl ? "reload?wait" : "reload";
            var response = await context.Api.SendAsync(HttpMethod.Post, member, path);
            report.Print(member, "reload", response, DescribeResponse(member, response, loopWait));

            // The lines after Patroni's text name the changes that have no effect.
            foreach (var notice in response.Status == 202 ? response.Text.TrimEnd().Split('\n')[1..] : [])
            {
                context.Log.Warning($"{member.Name}: {notice}");
            }
        }

        report.Finish();
    }

    /// <summary>Returns the message of <c>patronictl</c> for a success; null for a failure.</summary>
    private static string? DescribeResponse(Member member, MemberReply response, int loopWait) =>
        response.Status switch
        {
            202 => $"Reload request received for member {member.Name} and will be processed within {loopWait} seconds",
            200 => $"No changes to apply on member {member.Name}",
            504 => $"The result of the reload on member {member.Name} is not known yet. Check its log",
            _ => null,
        };
}
