using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Output;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.Commands;

/// <summary><c>remove</c>: deletes a cluster from the DCS. The confirmations cannot be skipped.</summary>
internal sealed class RemoveCommand : CtlCommand
{
    private const string ConfirmationPhrase = "Yes I am aware";

    public override CommandSpec Spec { get; } =
        new(
            "remove",
            "Delete all keys of a cluster from the DCS.",
            [CommonOptions.Cluster],
            [CommonOptions.Group, CommonOptions.Format, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.ClusterConfiguration,
            Details =
            [
                "The command deletes the dynamic configuration, the history and the member keys. It does not touch "
                    + "PostgreSQL or its data. Stop the agents first, or they will recreate the keys. The "
                    + "confirmations cannot be skipped.",
            ],
            Examples = [new CommandExample("remove demo", "Remove the cluster after up to three confirmations.")],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var cluster = await context.Dcs.ReadAsync();
        MemberTable.Print(context, cluster, OutputFormats.Parse(args.GetText(CommonOptions.Format)));

        // The three prompts and their errors are those of patronictl, which has no --force for this command.
        await RequireInputAsync(
            context,
            "Please confirm the cluster name to remove",
            context.ClusterName,
            "Cluster names specified do not match"
        );
        await RequireInputAsync(
            context,
            $"You are about to remove all information in DCS for {context.ClusterName}, please type: \"{ConfirmationPhrase}\"",
            ConfirmationPhrase,
            $"You did not exactly type \"{ConfirmationPhrase}\""
        );
        if (!cluster.LeaderName.IsNone)
        {
            await RequireInputAsync(
                context,
                "This cluster currently is healthy. Please specify the leader name to continue",
                cluster.LeaderName.Value,
                "You did not specify the current leader of the cluster"
            );
        }

        var outcome = await context.Dcs.DeleteAsync();
        if (outcome == WriteOutcome.Denied)
        {
            throw new CtlException(
                $"The DCS refused to remove {context.ClusterName}: the DCS user or ACL token may not delete the cluster's keys."
            );
        }

        if (outcome != WriteOutcome.Written)
        {
            throw new CtlException(
                $"The DCS did not confirm that {context.ClusterName} was removed. Check with the list command, then try again."
            );
        }
    }

    private static async Task RequireInputAsync(CtlContext context, string prompt, string expected, string errorMessage)
    {
        if (await context.Prompts.AskAsync(prompt, defaultValue: null) != expected)
        {
            throw new CtlException(errorMessage);
        }
    }
}
