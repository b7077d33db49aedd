using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Output;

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
            Topic = CommandTopic.Look,
            Details =
            [
                "Each row describes the end of a timeline: the LSN of the switch (in bytes), the reason, the time and "
                    + "the new leader.",
            ],
            Examples = [new CommandExample("history batman -f tsv", "Print the history as tab-separated values.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        await using var dcs = context.Open(context.ClusterOrScope(args.One(CommonOptions.OptionalCluster)));
        var cluster = await dcs.ReadAsync(cancellationToken);
        if (cluster.IsUnreadable(DcsRecord.History))
        {
            context.Log.Warning("The history in the DCS is unreadable; the leader rewrites it");
        }

        var lines = cluster.History ?? [];
        var listing = new Listing(Columns, [.. lines.Select(Row)]);
        context.Terminal.Out.Write(listing.Render(OutputFormats.Parse(args.Text(CommonOptions.Format))));
    }

    private static JsonNode?[] Row(HistoryLine line) =>
        [
            line.ParentTimeline.Value,
            line.SwitchPoint.Value,
            Text(line.Reason),
            Text(line.Timestamp),
            Text(line.NewLeader),
        ];

    private static string Text(string? stored) => PrintableText.Escape(stored ?? "");
}
