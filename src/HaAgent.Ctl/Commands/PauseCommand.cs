using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;

namespace HaAgent.Ctl.Commands;

/// <summary><c>pause</c>: turns on maintenance mode, which disables automatic failover.</summary>
internal sealed class PauseCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "pause",
            "Disable automatic failover.",
            [CommonOptions.OptionalCluster],
            [CommonOptions.Group, MaintenanceMode.Wait, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Leadership,
            Details =
            [
                "While the cluster is paused (maintenance mode), the agents do not promote or fence any server "
                    + "automatically. Run resume when the maintenance is finished.",
            ],
            Examples =
            [
                new CommandExample("pause demo --wait", "Pause, and wait until all members have applied the change."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        MaintenanceMode.SetAsync(context, args, pause: true);
}
