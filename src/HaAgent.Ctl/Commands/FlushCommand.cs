using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary><c>flush</c>: cancels scheduled restarts or a scheduled switchover.</summary>
internal sealed class FlushCommand : CtlCommand
{
    private static readonly ArgumentSpec Target = new("{restart|switchover}", ArgumentArity.One)
    {
        Choices = ["restart", "switchover"],
    };

    public override CommandSpec Spec { get; } =
        new(
            "flush",
            "Cancel scheduled restarts or a scheduled switchover.",
            [CommonOptions.OptionalCluster, CommonOptions.Members, Target],
            [CommonOptions.Group, CommonOptions.Role, CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            PatronictlArguments = [CommonOptions.Cluster, CommonOptions.Members, Target],
            Details =
            [
                "With restart, the command cancels the scheduled restarts of the selected members. With switchover, "
                    + "it cancels the cluster's scheduled switchover.",
            ],
            Examples =
            [
                new CommandExample("flush demo node2 restart", "Cancel the scheduled restart of node2."),
                new CommandExample("flush demo switchover", "Cancel the scheduled switchover."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        args.GetFirst(Target) == "restart" ? FlushRestartsAsync(args, context) : FlushSwitchoverAsync(args, context);

    private static async Task FlushRestartsAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.SelectClusterAsync(context, args);
        var members = MemberSelection.PrintAndSelect(context, args, cluster, names);
        await MemberSelection.ConfirmAsync(context, "flush", members);
        var report = new ActionReport(context);
        foreach (var member in members)
        {
            await report.FlushRestartAsync(member, quiet: false);
        }

        report.Finish();
    }

    private static async Task FlushSwitchoverAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, _) = await NameResolver.SelectClusterAsync(context, args);
        if (cluster.IsUnreadable(DcsRecord.Failover))
        {
            // Clear the unreadable failover key directly in the DCS, because a member that runs Patroni would respond
            // that no switchover is scheduled.
            await ClearFailoverKeyAsync(context, cluster.Failover.Version);
            context.Terminal.WriteLine("Success: unreadable switchover request deleted");
            return;
        }

        var request = cluster.Failover;
        if (!request.IsPresent || !request.IsScheduled)
        {
            context.Terminal.WriteLine("No pending scheduled switchover");
            return;
        }

        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            var response = await context.Api.SendAsync(HttpMethod.Delete, member, "switchover");
            if (HandleResponse(context, member, response))
            {
                return;
            }
        }

        // No member has canceled the switchover. Like patronictl, clear the key directly.
        context.Terminal.WriteLine(
            $"{context.FormatCurrentTime(fractionalDigits: 5)} Could not find any accessible member of cluster {context.ClusterName}"
        );
        await ClearFailoverKeyAsync(context, request.Version);
    }

    /// <summary>The write is conditional, so that it cannot cancel a request that was made meanwhile.</summary>
    private static Task ClearFailoverKeyAsync(CtlContext context, DcsVersion version) =>
        context.Dcs.WriteOrFailAsync(
            DcsRecord.Failover,
            FailoverRecord.Cleared,
            version,
            "that the switchover was canceled"
        );

    /// <summary>Prints a member's response. Returns false if the request must be sent to the next member.</summary>
    private static bool HandleResponse(CtlContext context, Member member, MemberReply response)
    {
        switch (response.Status)
        {
            case 200:
                context.Terminal.WriteLine("Success: scheduled switchover deleted");
                return true;
            case 404:
                context.Terminal.WriteLine("Failed: no switchover is scheduled");
                context.MarkFailed();
                return true;
            case int code:
                context.Terminal.WriteLine($"Failed: member={member.Name}, status_code={code}, ({response.Text})");
                return false;
            default:
                context.Log.Warning($"Member {member.Name} is not accessible: {response.Text}");
                return false;
        }
    }
}
