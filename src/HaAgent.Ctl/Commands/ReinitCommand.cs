using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// <c>reinit</c>: makes replicas delete their data directory and recreate it, for example from a new base backup.
/// </summary>
internal sealed class ReinitCommand : CtlCommand
{
    private const string Action = "reinitialize";

    /// <summary>The server is briefly stopped between the base backup and its start.</summary>
    private const int MaxStoppedPolls = 30;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    /// <summary>The interval at which <c>pg_basebackup</c> reports its progress.</summary>
    private static readonly TimeSpan PollIntervalWithProgress = TimeSpan.FromSeconds(1);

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
                new CommandExample("reinit batman n2 --wait", "Reinitialize n2 and wait until it has finished."),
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
            await WaitForCompletionAsync(context, started);
        }

        report.Finish();
    }

    private static async Task<Member[]> SelectMembersAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.ResolveAsync(context, args);
        var members = MemberSelection.PrintAndSelect(context, args, cluster, names, impliedRole: "replica");
        if (names.Length == 0)
        {
            // Unlike the other commands, do not default to all members, because reinitialization deletes data.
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

    /// <summary>Polls until all members have finished. An unresponsive member counts as still in progress.</summary>
    private static async Task WaitForCompletionAsync(CtlContext context, List<Member> waitingFor)
    {
        // Both progress messages use patronictl's wording.
        var printedCount = 0;
        var stoppedPolls = waitingFor.ToDictionary(member => member.Name, _ => 0);
        var printedProblems = new HashSet<string>();
        var isInteractive = !context.IsPatronictl && AnsiColor.SupportsEscapes(context.Terminal, context.GetVariable);
        var bars = waitingFor.ToDictionary(
            member => member.Name,
            member => new ProgressBar(member.Name.Value, context.Clock)
        );
        using var display = new TransientLines(context.Terminal.Out);
        while (waitingFor.Count > 0)
        {
            if (waitingFor.Count != printedCount)
            {
                context.Terminal.WriteLine(
                    $"Waiting for reinitialize to complete on: {MemberSelection.JoinNames(waitingFor)}"
                );
                printedCount = waitingFor.Count;
            }

            display.Show(isInteractive ? [.. waitingFor.Select(member => bars[member.Name].Render())] : []);
            await context.SleepAsync(isInteractive ? PollIntervalWithProgress : PollInterval);
            foreach (var member in waitingFor.ToArray())
            {
                var response = await context.Api.SendAsync(HttpMethod.Get, member, "patroni");
                var status = MemberReport.Parse(NodeName.None, response.Text);
                UpdateProgress(bars[member.Name], status);
                if (!isInteractive && !context.IsPatronictl)
                {
                    PrintNewProblem(context, member.Name, status, printedProblems);
                }

                var state = status.State is { } text ? WireFormat.ParseState(text) : PostgresState.CreatingReplica;
                var isComplete = context.IsPatronictl || state == PostgresState.Running;
                if (!isComplete && state == PostgresState.Starting)
                {
                    continue; // Recovery from the new base backup can take long, and can still fail.
                }

                if (state == PostgresState.CreatingReplica)
                {
                    stoppedPolls[member.Name] = 0;
                }
                else if (isComplete || ++stoppedPolls[member.Name] > MaxStoppedPolls)
                {
                    display.Show([]);
                    PrintResult(context, member.Name, status, isComplete);
                    waitingFor.Remove(member);
                }
            }
        }
    }

    /// <summary>Shows the reason for a long wait in a script's log, where there is no progress bar.</summary>
    private static void PrintNewProblem(
        CtlContext context,
        NodeName member,
        MemberReport status,
        HashSet<string> printed
    )
    {
        var line = PrintableText.Escape($"{member}: {status.Problem}");
        if (status.Problem is not null && printed.Add(line))
        {
            context.Terminal.Error.Write($"{line}\n");
        }
    }

    private static void PrintResult(CtlContext context, NodeName member, MemberReport status, bool hasStarted)
    {
        if (!hasStarted)
        {
            context.MarkFailed($"PostgreSQL has not started on {member}: {status.Problem ?? status.State}");
        }
        else if (status.Document.GetField("haagent", "replica_created").ValueKind == JsonValueKind.False)
        {
            context.MarkFailed($"{member} has kept its data directory. \"haagentctl events\" shows why.");
        }
        else
        {
            context.Terminal.WriteLine($"Reinitialize is completed on: {member}");
        }
    }

    /// <remarks>Only <c>pg_basebackup</c> reports a total. Otherwise the agent measures the directory.</remarks>
    private static void UpdateProgress(ProgressBar bar, MemberReport status)
    {
        var agent = status.Document.GetField("haagent");
        bar.Update(
            agent.GetInteger("base_backup", "done_bytes") ?? agent.GetInteger("copied_bytes"),
            agent.GetInteger("base_backup", "total_bytes"),
            status.Error is null ? status.Problem : "no response"
        );
    }
}
