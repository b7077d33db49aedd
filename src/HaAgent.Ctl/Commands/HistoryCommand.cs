using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Commands;

/// <summary><c>history</c>: prints the cluster's timeline history.</summary>
internal sealed class HistoryCommand : CtlCommand
{
    private static readonly Column[] Columns =
    [
        new("TL", AlignRight: true),
        new("LSN", AlignRight: true),
        new("Reason"),
        new("Timestamp"),
        new("New Leader"),
    ];

    public override CommandSpec Spec { get; } =
        new(
            "history",
            "Show the history of failovers and switchovers.",
            [CommonOptions.OptionalCluster],
            [CommonOptions.Group, CommonOptions.Format, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "Each row describes the end of a timeline: the LSN of the switch (in bytes), the reason, the time and "
                    + "the new leader.",
            ],
            Examples = [new CommandExample("history demo -f tsv", "Print the history as tab-separated values.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        NameResolver.CheckExists(context, cluster, context.ClusterName);
        if (cluster.IsUnreadable(DcsRecord.History))
        {
            context.MarkFailed("The history in the DCS is unreadable. The leader will rewrite it");
        }

        var lines = cluster.History ?? [];
        var listing = new Listing(Columns, [.. lines.Select(ToRow)]);
        context.Terminal.Out.Write(listing.Render(OutputFormats.Parse(args.GetText(CommonOptions.Format))));
    }

    private static JsonNode?[] ToRow(HistoryLine line) =>
        [
            line.ParentTimeline.Value,
            line.SwitchPoint.Value,
            ToCell(line.Reason),
            ToCell(line.Timestamp),
            ToCell(line.NewLeader),
        ];

    private static string ToCell(string? stored) => PrintableText.Escape(stored ?? "");
}
