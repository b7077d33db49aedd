using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Output;
using HaAgent.Ctl.StandbyClusters;

namespace HaAgent.Ctl.Commands;

/// <summary><c>switchover-cluster</c>: exchanges the roles of a cluster and its standby cluster.</summary>
internal sealed class SwitchoverClusterCommand : CtlCommand
{
    private static readonly OptionSpec To = new(["--to"], OptionKind.Text, "Name of the standby cluster.", "NAME");
    private static readonly OptionSpec ToConfig = new(
        ["--to-config"],
        OptionKind.Text,
        "Configuration file for the standby cluster, if it has another DCS or other credentials.",
        "FILE"
    );
    private static readonly OptionSpec AllowSlotLoss = new(
        ["--allow-slot-loss"],
        OptionKind.Flag,
        "Proceed although the demotion drops logical slots. Their consumers lose unread changes."
    );

    public override CommandSpec Spec { get; } =
        new(
            "switchover-cluster",
            "Exchange the roles of a cluster and its standby cluster.",
            [CommonOptions.OptionalCluster],
            [
                To,
                ToConfig,
                .. DemoteClusterCommand.SourceOptions,
                AllowSlotLoss,
                DryRunReport.Option,
                CommonOptions.Force,
                CommonOptions.Reason,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Leadership,
            Details =
            [
                "Demotes the cluster, proves that the standby cluster has all of its WAL, and promotes that cluster. "
                    + "The demoted cluster then replicates from the other's members, unless --host, --port or "
                    + "--restore-command is given.",
                "After an interruption, repeat the command to finish, or exchange the clusters to go back.",
            ],
            Examples = [new CommandExample("switchover-cluster east --to west", "Move the writes from east to west.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        if (!args.Has(To) && !args.Has(ToConfig))
        {
            throw new CtlException("Name the standby cluster with --to or --to-config.");
        }

        await using var target = context.ForCluster(args.GetText(To), args.GetText(ToConfig));
        var upstream = DemoteClusterCommand.ReadSource(args);
        var check = new ClusterSwitchCheck(await SwitchSide.ReadAsync(context), await SwitchSide.ReadAsync(target));
        var result = await check.RunAsync(args.Has(AllowSlotLoss));
        context.Terminal.WriteLine(new ExplanationText(context.UseColor).Render(result));
        if (!result.WouldSucceed)
        {
            throw new CtlException("A check has failed. Nothing was changed.");
        }

        if (args.Has(DryRunReport.Option))
        {
            context.Terminal.WriteLine("This was a dry run. Nothing was changed.");
            return;
        }

        await context.ConfirmAsync(
            $"Are you sure you want to move the writes to {target.ClusterName}?",
            "Aborting switchover"
        );
        await new ClusterSwitch(context, target).RunAsync(upstream);
    }
}
