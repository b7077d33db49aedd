using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Operations;

namespace HaAgent.Ctl.Commands;

/// <summary><c>undrain</c>: reverses <see cref="DrainCommand"/>.</summary>
internal sealed class UndrainCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "undrain",
            "Return a drained member to service.",
            [CommonOptions.OptionalCluster, CommonOptions.MemberName],
            OperationStarter.Options
        )
        {
            Topic = CommandTopic.MemberManagement,
            Examples = [new CommandExample("undrain node2", "Use node2 again as soon as it has caught up.")],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        OperationStarter.StartAsync(args, context, new(OperationKind.Undrain, args.GetFirst(CommonOptions.MemberName)));
}
