using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Output;

namespace HaAgent.Ctl.Commands;

/// <summary><c>topology</c>: prints the members as a replication tree.</summary>
internal sealed class TopologyCommand : CtlCommand
{
    public override CommandSpec Spec { get; } =
        new(
            "topology",
            "Show the replication topology.",
            [CommonOptions.Clusters],
            [CommonOptions.Group, CommonOptions.Refresh, CommonOptions.Watch, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details = ["The output is the same as for list, but each member appears below its upstream member."],
            Examples =
            [
                new CommandExample("topology demo", "Show the leader, its replicas and any cascading replicas."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        WatchLoop.ListAsync(context, args, OutputFormat.Topology);
}
