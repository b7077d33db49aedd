using HaAgent.Core.Cluster;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;

namespace HaAgent.Ctl.Commands;

/// <summary><c>remove</c>: deletes a cluster from the DCS. The confirmations cannot be skipped.</summary>
internal sealed class RemoveCommand : CtlCommand
{
    private const string Awareness = "Yes I am aware";

    public override CommandSpec Spec { get; } =
        new(
            "remove",
            "Delete all keys of a cluster from the DCS.",
            [CommonOptions.Cluster],
            [CommonOptions.Group, CommonOptions.Format, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Settings,
            Details =
            [
                "The command deletes the dynamic configuration, the history and the member keys. It does not touch "
                    + "PostgreSQL or its data. Stop the agents first, or they will recreate the keys. The "
                    + "confirmations cannot be skipped.",
            ],
            Examples = [new CommandExample("remove batman", "Remove the cluster after up to three confirmations.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        var name = args.One(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        context.Terminal.Out.Write(
            MemberTable.Render(cluster, name, OutputFormats.Parse(args.Text(CommonOptions.Format)))
        );

        await DemandAsync(
            context,
            "Please confirm the cluster name to remove",
            name,
            "Cluster names specified do not match",
            cancellationToken
        );
        await DemandAsync(
            context,
            $"You are about to remove all information in DCS for {name}, please type: \"{Awareness}\"",
            Awareness,
            $"You did not exactly type \"{Awareness}\"",
            cancellationToken
        );
        if (!cluster.LeaderName.IsNobody)
        {
            await DemandAsync(
                context,
                "This cluster currently is healthy. Please specify the leader name to continue",
                cluster.LeaderName.Value,
                "You did not specify the current leader of the cluster",
                cancellationToken
            );
        }

        if (await dcs.DeleteAsync(cancellationToken) != WriteOutcome.Written)
        {
            throw new CtlException(
                $"The DCS did not confirm that {name} was removed: see the list command, then try again."
            );
        }
    }

    private static async Task DemandAsync(
        CtlContext context,
        string text,
        string expected,
        string otherwise,
        CancellationToken cancellationToken
    )
    {
        if (await context.Prompts.AskAsync(text, whenEmpty: null, cancellationToken) != expected)
        {
            throw new CtlException(otherwise);
        }
    }
}
