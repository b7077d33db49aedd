using System.Globalization;
using HaAgent.Core.Cluster;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Ctl.Store;

namespace HaAgent.Ctl.Commands;

/// <summary><c>flush</c>: cancels scheduled restarts or a scheduled switchover.</summary>
internal sealed class FlushCommand : CtlCommand
{
    private static readonly ArgumentSpec Target = new("{restart|switchover}", ArgumentCount.One)
    {
        Choices = ["restart", "switchover"],
    };

    public override CommandSpec Spec { get; } =
        new(
            "flush",
            "Cancel scheduled restarts or a scheduled switchover.",
            [CommonOptions.Cluster, CommonOptions.Members, Target],
            [CommonOptions.Group, CommonOptions.Role, CommonOptions.Force, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Servers,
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
        var name = args.One(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        if (args.One(Target) == "restart")
        {
            await RestartsAsync(args, context, cluster, name, cancellationToken);
        }
        else
        {
            await SwitchoverAsync(context, dcs, cluster, name, cancellationToken);
        }
    }

    private static async Task RestartsAsync(
        ParsedArguments args,
        CtlContext context,
        ClusterState cluster,
        string name,
        CancellationToken cancellationToken
    )
    {
        var members = MemberSelection.Choose(context, cluster, name, MembersAsked.By(args));
        if (!args.Has(CommonOptions.Force))
        {
            await MemberSelection.ConfirmAsync(context, "flush", members, cancellationToken);
        }

        var report = new ActionReport(context);
        foreach (var member in members)
        {
            if (ScheduledRestart.IsOn(member))
            {
                await ScheduledRestart.DeleteAsync(context, report, member, silent: false, cancellationToken);
            }
            else
            {
                context.Terminal.Line($"No scheduled restart for member {member.Name}");
            }
        }

        report.End();
    }

    private static async Task SwitchoverAsync(
        CtlContext context,
        IClusterStore dcs,
        ClusterState cluster,
        string name,
        CancellationToken cancellationToken
    )
    {
        if (cluster.IsUnreadable(DcsRecord.Failover))
        {
            // Clear the key directly, because a Patroni member would respond that no switchover is scheduled.
            await ClearAsync(dcs, cluster.Failover.Version, cancellationToken);
            context.Terminal.Line("Success: unreadable switchover request deleted");
            return;
        }

        if (cluster.Failover is not { IsPresent: true, IsScheduled: true } request)
        {
            context.Terminal.Line("No pending scheduled switchover");
            return;
        }

        foreach (var member in MemberSelection.LeaderFirst(cluster))
        {
            var answer = await context.Api.SendAsync(
                HttpMethod.Delete,
                member,
                "switchover",
                body: null,
                MemberApi.Promptly,
                cancellationToken
            );
            if (IsFinal(context, member, answer))
            {
                return;
            }
        }

        context.Terminal.Line(
            $"{context.Timestamp(fractionalDigits: 5)} Could not find any accessible member of cluster {name}"
        );
        await ClearAsync(dcs, request.Version, cancellationToken);
    }

    private static async Task ClearAsync(IClusterStore dcs, DcsVersion version, CancellationToken cancellationToken)
    {
        if (await dcs.ClearFailoverAsync(version, cancellationToken) != WriteOutcome.Written)
        {
            throw new CtlException(
                "The DCS did not confirm that the switchover was canceled: see the list command, then try again."
            );
        }
    }

    /// <summary>Prints a member's response. Returns false if the request must be sent to the next member.</summary>
    private static bool IsFinal(CtlContext context, Member member, ApiAnswer answer)
    {
        switch (answer)
        {
            case ApiAnswer.Responded { Code: 200 }:
                context.Terminal.Line("Success: scheduled switchover deleted");
                return true;
            case ApiAnswer.Responded { Code: 404 }:
                context.Terminal.Line("Failed: no switchover is scheduled");
                return true;
            case ApiAnswer.Responded(var code, var body):
                context.Terminal.Line(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"Failed: member={member.Name}, status_code={code}, ({body})"
                    )
                );
                return false;
            case ApiAnswer.Unreachable(var why):
                context.Log.Warning($"Member {member.Name} is not accessible: {why}");
                return false;
            case ApiAnswer.TimedOut silent:
                context.Log.Warning($"Member {member.Name} is not accessible: {silent.Why}");
                return false;
            default:
                throw new System.Diagnostics.UnreachableException();
        }
    }
}
