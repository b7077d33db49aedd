using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary><c>promote-cluster</c>: turns a standby cluster into an independent cluster that accepts writes.</summary>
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
            "Promote a standby cluster so that it accepts writes.",
            [CommonOptions.OptionalCluster],
            [AcceptDataLoss, CommonOptions.Force, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Leadership,
            Details =
            [
                "The standby leader becomes a primary. Demote the source cluster first, or shut it down cleanly.",
                "The command changes nothing and exits with status 1 if the source still accepts writes, has WAL that "
                    + "the standby leader cannot receive, or is unreachable and was not shut down cleanly. "
                    + "--accept-data-loss skips this check. --force only skips the confirmation.",
            ],
            Examples =
            [
                new CommandExample("promote-cluster demo", "Promote after the source cluster was demoted."),
                new CommandExample(
                    "promote-cluster demo --accept-data-loss",
                    "Promote after the source cluster was lost."
                ),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        new ClusterRoleChange(context, PostgresRole.Primary).RunAsync(args, standby: null);
}
