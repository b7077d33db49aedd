using HaAgent.Ctl.CommandLine;

namespace HaAgent.Ctl.Commands;

/// <summary><c>promote-cluster</c>: a standby cluster takes writes of its own.</summary>
internal sealed class PromoteClusterCommand : CtlCommand
{
    public static readonly OptionSpec AcceptDataLoss = new(
        ["--accept-data-loss"],
        OptionKind.Flag,
        "Promote even if commits of the source cluster may be missing."
    );

    public override CommandSpec Spec { get; } =
        new(
            "promote-cluster",
            "Make a standby cluster independent.",
            [CommonOptions.OptionalCluster],
            [AcceptDataLoss, CommonOptions.Force, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Lead,
            Details =
            [
                "The standby leader becomes a primary. Demote the source cluster first, or shut it down cleanly.",
                "The command changes nothing and exits with 1 if the source still accepts writes, has WAL that does not "
                    + "arrive, or is unreachable without a clean shutdown. --accept-data-loss skips this check. --force "
                    + "only skips the confirmation.",
            ],
            Examples =
            [
                new("promote-cluster batman", "Take over from a demoted cluster."),
                new("promote-cluster batman --accept-data-loss", "Take over from a cluster that is lost."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext ctl, CancellationToken stop) =>
        new ClusterRoleChange(ctl, "promote", "primary").RunAsync(args, standby: null, stop);
}
