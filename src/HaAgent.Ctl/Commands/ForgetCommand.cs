using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary><c>forget</c>: completes the removal of a member whose agent is stopped.</summary>
internal sealed class ForgetCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "forget",
            "Release the replication slots of a member that was removed.",
            [CommonOptions.OptionalCluster, DrainCommand.Member],
            OperationCommand.StartOptions
        )
        {
            Topic = CommandTopic.MemberManagement,
            Examples = [new CommandExample("forget n1", "Stop retaining WAL for n1, whose host is gone.")],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        OperationCommand.StartAsync(args, context, new(OperationKind.Forget, args.GetFirst(DrainCommand.Member)));
}
