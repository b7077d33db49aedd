using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Output;

namespace HaAgent.Ctl.Commands;

/// <summary><c>list</c>: prints the members of one or more clusters.</summary>
internal sealed class ListCommand : CtlCommand
{
    private static readonly OptionSpec Extended = new(
        ["--extended", "-e"],
        OptionKind.Flag,
        "Show each member's agent, and the optional columns even if they are empty."
    );

    private static readonly OptionSpec Timestamp = new(
        ["--timestamp", "-t"],
        OptionKind.Flag,
        "Print the time before the table."
    );

    public override CommandSpec Spec { get; } =
        new(
            "list",
            "List the members of clusters.",
            [CommonOptions.Clusters],
            [
                CommonOptions.Group,
                CommonOptions.Site,
                Extended,
                Timestamp,
                CommonOptions.Format,
                CommonOptions.Refresh,
                CommonOptions.Watch,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "The lag columns show, in MB, how far a member's receive and replay LSNs are behind the LSN that the "
                    + "leader last published. A missing LSN is shown as unknown, never as 0.",
            ],
            Examples =
            [
                new CommandExample("list", "List the cluster named in the configuration file."),
                new CommandExample("list -W", "Refresh the list every 2 seconds."),
                new CommandExample("list demo reports -e -f json", "List two clusters with all columns, as JSON."),
            ],
        };

    public override Task RunAsync(ParsedArguments args, CtlContext context) =>
        WatchLoop.ListAsync(
            context,
            args,
            OutputFormats.Parse(args.GetText(CommonOptions.Format)),
            args.Has(Extended),
            args.Has(Timestamp)
        );
}
