using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary><c>rollout</c>: applies pending restarts and newly installed minor versions.</summary>
internal sealed class RolloutCommand : CtlCommand
{
    private static readonly OptionSpec KeepLeader = new(
        ["--keep-leader"],
        OptionKind.Flag,
        "Restart the leader instead of switching over."
    );

    public override CommandSpec Spec { get; } =
        new(
            "rollout",
            "Apply pending restarts and minor upgrades, member by member.",
            [CommonOptions.OptionalCluster],
            [KeepLeader, SwitchoverCommand.AllowSlotLoss, OperationStarter.DrainTime, .. OperationStarter.Options]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details = ["A replica tries the changes first, and the rollout stops at the first failure."],
            Examples = [new CommandExample("rollout --dry-run", "Show the restarts that are needed, in their order.")],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        OperationStarter.StartAsync(
            args,
            context,
            new(OperationKind.Rollout, KeepLeader: args.Has(KeepLeader))
            {
                AllowSlotLoss = args.Has(SwitchoverCommand.AllowSlotLoss),
            }
        );
}
