using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;

namespace HaAgent.Ctl.Commands;

/// <summary><c>resume</c>: turns off maintenance mode, which enables automatic failover again.</summary>
internal sealed class ResumeCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "resume",
            "Resume automatic failover.",
            [CommonOptions.OptionalCluster],
            [CommonOptions.Group, MaintenanceMode.Wait, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Leadership,
            Details = ["The command ends the maintenance mode that pause started."],
            Examples =
            [
                new CommandExample("resume demo --wait", "Resume, and wait until all members have applied the change."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        MaintenanceMode.SetAsync(context, args, pause: false);
}
