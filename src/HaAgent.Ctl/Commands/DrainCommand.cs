using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary><c>drain</c>: takes a member out of service.</summary>
internal sealed class DrainCommand : CtlCommand
{
    private static readonly OptionSpec AllowQuorumLoss = new(
        ["--allow-quorum-loss"],
        OptionKind.Flag,
        "Drain the member even if the DCS would lose its quorum with the member's host."
    );

    public override CommandSpec Spec { get; } =
        new(
            "drain",
            "Take a member out of service for maintenance of its host.",
            [CommonOptions.OptionalCluster, CommonOptions.MemberName],
            [SwitchoverCommand.AllowSlotLoss, AllowQuorumLoss, OperationStarter.DrainTime, .. OperationStarter.Options]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details = ["The member keeps replicating, but neither leads, confirms commits nor gets reads."],
            Examples = [new CommandExample("drain node2", "Prepare the host of node2 for a reboot.")],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        OperationStarter.StartAsync(
            args,
            context,
            new(OperationKind.Drain, args.GetFirst(CommonOptions.MemberName))
            {
                AllowSlotLoss = args.Has(SwitchoverCommand.AllowSlotLoss),
            },
            args.Has(AllowQuorumLoss)
        );
}
