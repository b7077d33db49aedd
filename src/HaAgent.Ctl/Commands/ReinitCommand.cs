using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// <c>reinit</c>: makes replicas delete their data directory and recreate it, for example from a new base backup.
/// </summary>
internal sealed class ReinitCommand : CtlCommand
{
    private const string Action = "reinitialize";

    private static readonly OptionSpec FromLeader = new(
        ["--from-leader"],
        OptionKind.Flag,
        "Use pg_basebackup from the leader instead of the configured replica creation methods."
    );

    private static readonly OptionSpec Wait = new(
        ["--wait"],
        OptionKind.Flag,
        "Wait until the reinitialization has finished. A terminal shows the progress."
    );

    public override CommandSpec Spec { get; } =
        new(
            "reinit",
            "Reinitialize replicas from a new base backup.",
            [CommonOptions.OptionalCluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Force, FromLeader, Wait, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            PatronictlArguments = [CommonOptions.Cluster, CommonOptions.Members],
            Details =
            [
                "Use this command for a replica that can no longer follow the leader. Its data directory is deleted "
                    + "and recreated. Without a member name, the command prompts for one; --force needs a name.",
            ],
            Examples =
            [
                new CommandExample("reinit demo node3 --wait", "Reinitialize node3 and wait until it has finished."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var members = await SelectMembersAsync(args, context);

        var report = new ActionReport(context);
        var started = new List<Member>();
        foreach (var member in members)
        {
            if (await StartAsync(args, context, report, member))
            {
                started.Add(member);
            }
        }

        if (args.Has(Wait))
        {
            await new ReinitWaiter(context, started).WaitAsync();
        }

        report.Finish();
    }

    private static async Task<Member[]> SelectMembersAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.SelectClusterAsync(context, args);
        var members = MemberSelection.PrintAndSelect(context, args, cluster, names, impliedRole: "replica");
        if (names.Length == 0)
        {
            // Unlike the other commands, do not default to all members, because reinitialization deletes data. Like
            // patronictl, do nothing with --force.
            members = context.IsForced ? [] : [await PromptForMemberAsync(context, members)];
        }

        if (members.Length == 0)
        {
            context.MarkFailed("Nothing was reinitialized. With --force, name the members.");
        }

        await MemberSelection.ConfirmAsync(context, Action, members);
        return members;
    }

    private static async Task<Member> PromptForMemberAsync(CtlContext context, Member[] members)
    {
        var response = await context.Prompts.AskAsync(
            $"Which member do you want to reinitialize [{MemberSelection.JoinNames(members)}]?",
            defaultValue: ""
        );
        // The error message uses patronictl's wording.
        return Array.Find(members, member => member.Name.Value == response)
            ?? throw new CtlException($"{response} is not a member of cluster");
    }

    /// <summary>Requests the reinitialization of one member and returns whether it has started.</summary>
    private static async Task<bool> StartAsync(
        ParsedArguments args,
        CtlContext context,
        ActionReport report,
        Member member
    )
    {
        var force = context.IsForced;
        while (true)
        {
            var body = new JsonObject { ["force"] = force, ["from_leader"] = args.Has(FromLeader) };
            var response = await context.Api.SendAsync(HttpMethod.Post, member, Action, body);
            if (report.Print(member, Action, response))
            {
                return true;
            }

            // Like patronictl, offer to cancel the action that keeps the member busy.
            var canCancel = !force && IsAlreadyInProgress(response);
            if (!canCancel || !await context.Prompts.ConfirmAsync("Do you want to cancel it and reinitialize anyway?"))
            {
                return false;
            }

            force = true;
        }
    }

    /// <summary>Patroni's REST API defines this text, and has no other way to report the condition.</summary>
    private static bool IsAlreadyInProgress(MemberReply response) =>
        response.Text.EndsWith(" already in progress", StringComparison.Ordinal);
}
