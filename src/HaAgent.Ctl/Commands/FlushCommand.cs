using System.Globalization;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;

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
            [CommonOptions.Cluster, CommonOptions.Members, Target],
            [CommonOptions.Group, CommonOptions.Role, CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details =
            [
                "With restart, the command cancels the scheduled restarts of the selected members. With switchover, "
                    + "it cancels the cluster's scheduled switchover.",
            ],
            Examples =
            [
                new CommandExample("flush batman n1 restart", "Cancel the scheduled restart of n1."),
                new CommandExample("flush batman switchover", "Cancel the scheduled switchover."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        var clusterName = args.GetFirst(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.OpenDcs(clusterName);
        var cluster = await dcs.ReadAsync(cancellationToken);
        if (args.GetFirst(Target) == "restart")
        {
            await FlushRestartsAsync(args, context, cluster, clusterName, cancellationToken);
        }
        else
        {
            await FlushSwitchoverAsync(context, dcs, cluster, clusterName, cancellationToken);
        }
    }

    private static async Task FlushRestartsAsync(
        ParsedArguments args,
        CtlContext context,
        ClusterState cluster,
        string clusterName,
        CancellationToken cancellationToken
    )
    {
        var members = MemberSelection.PrintAndSelect(context, cluster, clusterName, MemberFilter.From(args));
        if (!args.Has(CommonOptions.Force))
        {
            await MemberSelection.ConfirmAsync(context, "flush", members, cancellationToken);
        }

        var report = new ActionReport(context);
        foreach (var member in members)
        {
            if (RestartCancellation.HasScheduledRestart(member))
            {
                await RestartCancellation.CancelAsync(context, report, member, quiet: false, cancellationToken);
            }
            else
            {
                context.Terminal.WriteLine($"No scheduled restart for member {member.Name}");
            }
        }

        report.ThrowIfAnyUnreachable();
    }

    private static async Task FlushSwitchoverAsync(
        CtlContext context,
        ClusterDcs dcs,
        ClusterState cluster,
        string clusterName,
        CancellationToken cancellationToken
    )
    {
        if (cluster.IsUnreadable(DcsRecord.Failover))
        {
            // Clear the unreadable failover key directly in the DCS, because a member that runs Patroni would respond
            // that no switchover is scheduled.
            await ClearFailoverKeyAsync(dcs, cluster.Failover.Version, cancellationToken);
            context.Terminal.WriteLine("Success: unreadable switchover request deleted");
            return;
        }

        if (cluster.Failover is not { IsPresent: true, IsScheduled: true } request)
        {
            context.Terminal.WriteLine("No pending scheduled switchover");
            return;
        }

        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            var response = await context.Api.SendAsync(
                HttpMethod.Delete,
                member,
                "switchover",
                body: null,
                MemberApi.DefaultTimeout,
                cancellationToken
            );
            if (HandleResponse(context, member, response))
            {
                return;
            }
        }

        context.Terminal.WriteLine(
            $"{context.FormatCurrentTime(fractionalDigits: 5)} Could not find any accessible member of cluster {clusterName}"
        );
        await ClearFailoverKeyAsync(dcs, request.Version, cancellationToken);
    }

    private static async Task ClearFailoverKeyAsync(
        ClusterDcs dcs,
        DcsVersion version,
        CancellationToken cancellationToken
    )
    {
        if (
            await dcs.WriteAsync(DcsRecord.Failover, FailoverRecord.Cleared, version, cancellationToken)
            != WriteOutcome.Written
        )
        {
            throw new CtlException(
                "The DCS did not confirm that the switchover was canceled. Check with the list command, then try again."
            );
        }
    }

    /// <summary>Prints a member's response. Returns false if the request must be sent to the next member.</summary>
    private static bool HandleResponse(CtlContext context, Member member, MemberApiResult response)
    {
        switch (response)
        {
            case MemberApiResult.Responded { StatusCode: 200 }:
                context.Terminal.WriteLine("Success: scheduled switchover deleted");
                return true;
            case MemberApiResult.Responded { StatusCode: 404 }:
                context.Terminal.WriteLine("Failed: no switchover is scheduled");
                return true;
            case MemberApiResult.Responded(var code, var body):
                context.Terminal.WriteLine(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"Failed: member={member.Name}, status_code={code}, ({body})"
                    )
                );
                return false;
            case MemberApiResult.Unreachable(var reason):
                context.Log.Warning($"Member {member.Name} is not accessible: {reason}");
                return false;
            case MemberApiResult.NoResponse(var reason):
                context.Log.Warning($"Member {member.Name} is not accessible: {reason}");
                return false;
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }
}
