using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Prompts;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Platform.Http;

namespace HaAgent.Ctl.Commands;

/// <summary><c>restart</c>: restarts PostgreSQL on members, immediately or at a scheduled time.</summary>
internal sealed class RestartCommand : CtlCommand
{
    private static readonly OptionSpec Any = new(
        ["--any"],
        OptionKind.Flag,
        "Restart one member only, chosen at random."
    );

    private static readonly OptionSpec Scheduled = new(
        ["--scheduled"],
        OptionKind.Text,
        "Time of the restart in an unambiguous format (e.g. ISO 8601), or \"now\".",
        "TIME"
    );

    private static readonly OptionSpec PgVersion = new(
        ["--pg-version"],
        OptionKind.Text,
        "Restart only members whose PostgreSQL version is older than this, e.g. 16.5.",
        "VERSION"
    );

    private static readonly OptionSpec Pending = new(
        ["--pending"],
        OptionKind.Flag,
        "Restart only members with a pending restart."
    );

    private static readonly OptionSpec Timeout = new(
        ["--timeout"],
        OptionKind.Text,
        "Fail over to another member if the restart takes longer than this, e.g. 30s.",
        "TIME"
    );

    public override CommandSpec Spec { get; } =
        new(
            "restart",
            "Restart PostgreSQL on members, now or at a scheduled time.",
            [CommonOptions.OptionalCluster, CommonOptions.Members],
            [
                CommonOptions.Group,
                CommonOptions.Role,
                Any,
                Scheduled,
                PgVersion,
                Pending,
                Timeout,
                CommonOptions.Force,
                CommonOptions.Reason,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.MemberManagement,
            PatronictlArguments = [CommonOptions.Cluster, CommonOptions.Members],
            Details =
            [
                "Without --force, the command prompts for --scheduled and --pg-version if they are not given.",
                "If the restart is scheduled, the member's agent stores the schedule. "
                    + "The \"list\" command shows it, and the \"flush\" command cancels it.",
                "It is not a failure if --pending or --pg-version leaves nothing to restart.",
            ],
            Examples =
            [
                new CommandExample("restart demo --pending", "Restart the members that have a pending restart."),
                new CommandExample("restart demo -r replica --any --force", "Restart one random replica immediately."),
                new CommandExample(
                    "restart demo node2 --scheduled 2030-01-01T03:00",
                    "Schedule a restart of node2 at 03:00 local time."
                ),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var (cluster, names) = await NameResolver.SelectClusterAsync(context, args);
        var members = MemberSelection.PrintAndSelect(context, args, cluster, names);

        var question = $"When should the restart take place (e.g. {ScheduleText.FormatExample(context.Clock)}) ";
        var scheduledAt = ScheduleText.Parse(await context.GetOrAskAsync(Scheduled, question, "now"), context.Clock);
        members = FilterMembers(args, members, isImmediate: scheduledAt is null);

        // patronictl goes on, and asks to confirm the restart of an empty list of members.
        if (members.Length == 0 && !context.IsPatronictl)
        {
            context.Log.Warning("None of the selected members has a pending restart: nothing to do");
            return;
        }

        // Restart the leader last: a setting that prevents a start must fail on a replica, before the leader is
        // stopped. patronictl keeps the order of the names.
        if (!context.IsPatronictl)
        {
            members = [.. members.OrderBy(member => member.Name == cluster.LeaderName)];
        }

        await ConfirmAsync(context, members, scheduledAt, args.Has(Pending));
        var request = await BuildRequestAsync(context, args, scheduledAt);
        if (scheduledAt is not null && ClusterConfig.From(cluster).Modes.IsPaused)
        {
            throw new CtlException("Can't schedule restart in the paused state");
        }

        await SendAsync(context, members, request, isScheduled: scheduledAt is not null);
    }

    /// <summary>
    /// Returns the members that remain after applying <c>--pending</c> and <c>--any</c>. For a scheduled restart,
    /// <c>--pending</c> is not applied here, because each member evaluates that condition when the restart is due.
    /// </summary>
    private static Member[] FilterMembers(ParsedArguments args, Member[] members, bool isImmediate)
    {
        if (args.Has(Pending) && isImmediate)
        {
            members = [.. members.Where(member => member.PendingRestart)];
        }

        return args.Has(Any) && members.Length > 0 ? [members[Random.Shared.Next(members.Length)]] : members;
    }

    private static async Task ConfirmAsync(
        CtlContext context,
        Member[] members,
        DateTimeOffset? scheduledAt,
        bool pendingOnly
    )
    {
        if (scheduledAt is not { } time)
        {
            await MemberSelection.ConfirmAsync(context, "restart", members);
            return;
        }

        var names = MemberSelection.JoinNames(members);
        var question = pendingOnly
            ? "The nodes needing a restart will be identified at the scheduled time, "
                + "and might be different from the ones showing pending restart right now. Is this fine?"
            : $"Are you sure you want to schedule restart of members {names} at {IsoTime.FormatWithSpace(time)}?";
        await context.ConfirmAsync(question, "Aborted scheduled restart");
    }

    private static async Task<JsonObject> BuildRequestAsync(
        CtlContext context,
        ParsedArguments args,
        DateTimeOffset? scheduledAt
    )
    {
        // The prompt uses patronictl's wording.
        const string Question = "Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ";
        var version = await context.GetOrAskAsync(PgVersion, Question, defaultValue: "");
        if (version.Length > 0)
        {
            PostgresVersionText.Validate(version);
        }

        return new JsonObject
        {
            ["restart_pending"] = JsonText.Flag(args.Has(Pending)),
            ["postgres_version"] = version.Length > 0 ? version : null,
            ["schedule"] = scheduledAt is { } time ? IsoTime.Format(time) : null,
            ["timeout"] = args.GetText(Timeout),
        }.WithoutNulls();
    }

    private static async Task SendAsync(CtlContext context, Member[] members, JsonObject request, bool isScheduled)
    {
        var report = new ActionReport(context);
        foreach (var member in members)
        {
            // A member can have only one scheduled restart. With --force, the new one replaces the old one.
            if (isScheduled && context.IsForced)
            {
                await report.FlushRestartAsync(member, quiet: true);
            }

            var response = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                "restart",
                request,
                CtlMemberClient.LongOperationTimeout
            );

            // patronictl prints "Failed" for a member that is already up to date.
            if (!context.IsPatronictl && NeedsNoRestart(member, response))
            {
                context.Terminal.WriteLine($"Skipped: member {member.Name} does not need a restart");
                continue;
            }

            report.Print(member, "restart", response, DescribeResponse(member, response));
            await context.Terminal.Out.FlushAsync(); // the next restart may take minutes

            // Stop at the first failure, because the same cause would probably take down the other members too.
            // patronictl continues.
            if (response.Status != 200 && !isScheduled && !context.IsPatronictl)
            {
                var rest = members.SkipWhile(other => other != member).Skip(1).ToArray();
                context.MarkFailed(
                    rest.Length == 0
                        ? null
                        : $"Stopped before {MemberSelection.JoinNames(rest)}. See haagentctl doctor."
                );
                break;
            }
        }

        report.Finish();
    }

    /// <summary>A stopped server also fails the condition of <c>--pg-version</c>, whatever its version is.</summary>
    private static bool NeedsNoRestart(Member member, MemberReply response) =>
        member.IsRunning && response is { Status: 503, Text: "restart conditions are not satisfied" };

    /// <summary>Returns the message of <c>patronictl</c>; null for a response that has none of its own.</summary>
    private static string? DescribeResponse(Member member, MemberReply response) =>
        response.Status switch
        {
            200 => $"Success: restart on member {member.Name}",
            202 => $"Success: restart scheduled on member {member.Name}",
            409 => $"Failed: another restart is already scheduled on member {member.Name}",
            _ => null,
        };
}
