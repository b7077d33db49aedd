using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.DcsAccess;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Interaction;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// <c>reinit</c>: makes replicas delete their data directory and recreate it, for example from a new base backup.
/// </summary>
internal sealed class ReinitCommand : CtlCommand
{
    private const string Action = "reinitialize";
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
            [CommonOptions.Cluster, CommonOptions.Members],
            [CommonOptions.Group, CommonOptions.Force, FromLeader, Wait, CommonOptions.Reason, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.MemberManagement,
            Details =
            [
                "Use this command for a replica that can no longer follow the leader. Its data directory is deleted "
                    + "and recreated. Without a member name, the command prompts for one; with --force and no member "
                    + "name, it does nothing.",
            ],
            Examples =
            [
                new CommandExample("reinit batman n2 --wait", "Reinitialize n2 and wait until it has finished."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        var clusterName = args.GetFirst(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.OpenDcs(clusterName);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var members = await SelectMembersAsync(args, context, cluster, clusterName, cancellationToken);

        var report = new ActionReport(context);
        var started = new List<Member>();
        foreach (var member in members)
        {
            if (await StartAsync(args, context, report, member, cancellationToken))
            {
                started.Add(member);
            }
        }

        if (args.Has(Wait))
        {
            await WaitForCompletionAsync(context, started, cancellationToken);
        }

        report.ThrowIfAnyUnreachable();
    }

    private static async Task<Member[]> SelectMembersAsync(
        ParsedArguments args,
        CtlContext context,
        ClusterState cluster,
        string clusterName,
        CancellationToken cancellationToken
    )
    {
        var force = args.Has(CommonOptions.Force);
        var names = args.GetAll(CommonOptions.Members);
        var members = MemberSelection.PrintAndSelect(
            context,
            cluster,
            clusterName,
            new MemberFilter("replica", names, IsRoleImplied: true)
        );
        if (names.Length == 0)
        {
            // Unlike the other commands, do not default to all members, because reinitialization deletes data.
            members = force ? [] : [await PromptForMemberAsync(context, members, cancellationToken)];
        }

        if (!force)
        {
            await MemberSelection.ConfirmAsync(context, Action, members, cancellationToken);
        }

        return members;
    }

    private static async Task<Member> PromptForMemberAsync(
        CtlContext context,
        Member[] members,
        CancellationToken cancellationToken
    )
    {
        var response = await context.Prompts.AskAsync(
            $"Which member do you want to reinitialize [{MemberSelection.JoinNames(members)}]?",
            defaultValue: "",
            cancellationToken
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
        Member member,
        CancellationToken cancellationToken
    )
    {
        var force = args.Has(CommonOptions.Force);
        while (true)
        {
            var body = new JsonObject { ["force"] = force, ["from_leader"] = args.Has(FromLeader) };
            var response = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                Action,
                body,
                MemberApi.DefaultTimeout,
                cancellationToken
            );
            if (report.Print(member, Action, response))
            {
                return true;
            }

            var canCancel = !force && IsAlreadyInProgress(response);
            if (
                !canCancel
                || !await context.Prompts.ConfirmAsync(
                    "Do you want to cancel it and reinitialize anyway?",
                    cancellationToken
                )
            )
            {
                return false;
            }

            force = true;
        }
    }

    private static bool IsAlreadyInProgress(MemberApiResult response) =>
        response is MemberApiResult.Responded refused
        && refused.Body.EndsWith(" already in progress", StringComparison.Ordinal);

    /// <summary>Polls until all members have finished. An unresponsive member counts as still in progress.</summary>
    private static async Task WaitForCompletionAsync(
        CtlContext context,
        List<Member> waitingFor,
        CancellationToken cancellationToken
    )
    {
        // Both progress messages use patronictl's wording.
        var printedCount = 0;
        var isInteractive = AnsiColor.SupportsEscapes(context.Terminal, context.GetVariable);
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
            await context.Terminal.Out.FlushAsync(cancellationToken);
            await Task.Delay(isInteractive ? PollIntervalWithProgress : PollInterval, context.Clock, cancellationToken);
            foreach (var member in waitingFor.ToArray())
            {
                var status = await GetStatusAsync(context, member, cancellationToken);
                UpdateProgress(bars[member.Name], status);
                if (
                    ValueParsers.GetText(status["state"]) is { } state
                    && WireFormat.ParseState(state) != PostgresState.CreatingReplica
                )
                {
                    display.Show([]);
                    context.Terminal.WriteLine($"Reinitialize is completed on: {member.Name}");
                    waitingFor.Remove(member);
                }
            }
        }
    }

    /// <summary>Returns the member's status document, which is empty if the member does not respond.</summary>
    private static async Task<JsonObject> GetStatusAsync(
        CtlContext context,
        Member member,
        CancellationToken cancellationToken
    )
    {
        var response = await context.Api.SendAsync(
            HttpMethod.Get,
            member,
            "patroni",
            body: null,
            MemberApi.DefaultTimeout,
            cancellationToken
        );
        return response is MemberApiResult.Responded(_, var body) ? LenientJson.ParseObject(body) : [];
    }

    /// <remarks>Only <c>pg_basebackup</c> reports a total. Otherwise the agent measures the directory.</remarks>
    private static void UpdateProgress(ProgressBar bar, JsonObject status)
    {
        var agent = status["haagent"] as JsonObject;
        var backup = agent?["base_backup"] as JsonObject;
        bar.Update(
            ValueParsers.ParseInteger(backup?["done_bytes"] ?? agent?["copied_bytes"]),
            ValueParsers.ParseInteger(backup?["total_bytes"]),
            status.Count == 0 ? "no response" : ValueParsers.GetText(agent?["problem"])
        );
    }
}
