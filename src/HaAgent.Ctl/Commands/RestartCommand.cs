using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Prompts;
using HaAgent.Ctl.Rest;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;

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
            [CommonOptions.Cluster, CommonOptions.Members],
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
            Details =
            [
                "Without --force, the command prompts for --scheduled and --pg-version if they are not given.",
                "If the restart is scheduled, the member's agent stores the schedule. "
                    + "The \"list\" command shows it, and the \"flush\" command cancels it.",
                "The exit status is 0 even if a member refuses, so check the output for \"Success\".",
            ],
            Examples =
            [
                new CommandExample("restart batman --pending", "Restart the members that have a pending restart."),
                new CommandExample(
                    "restart batman -r replica --any --force",
                    "Restart one random replica immediately."
                ),
                new CommandExample(
                    "restart batman n1 --scheduled 2030-01-01T03:00",
                    "Schedule a restart of n1 at 03:00 local time."
                ),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        var force = args.Has(CommonOptions.Force);
        var clusterName = args.GetFirst(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.OpenDcs(clusterName);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var members = MemberSelection.PrintAndSelect(context, cluster, clusterName, MemberFilter.From(args));

        var scheduleText = args.GetText(Scheduled);
        if (scheduleText is null && !force)
        {
            var example = ScheduleText.FormatExample(context.Clock);
            scheduleText = await context.Prompts.AskAsync(
                $"When should the restart take place (e.g. {example}) ",
                "now",
                cancellationToken
            );
        }

        var scheduledAt = ScheduleText.Parse(scheduleText, context.Clock);
        members = FilterMembers(context, args, members, isImmediate: scheduledAt is null);
        if (members.Length == 0)
        {
            return;
        }

        if (!force)
        {
            await ConfirmAsync(context, members, scheduledAt, args.Has(Pending), cancellationToken);
        }

        var request = await BuildRequestAsync(context, args, scheduledAt, cancellationToken);
        if (scheduledAt is not null && ClusterConfig.From(cluster).IsPaused)
        {
            throw new CtlException("Can't schedule restart in the paused state");
        }

        await SendAsync(context, members, request, isScheduled: scheduledAt is not null, force, cancellationToken);
    }

    /// <summary>
    /// Returns the members that remain after applying <c>--pending</c> and <c>--any</c>. For a scheduled restart,
    /// <c>--pending</c> is not applied here, because each member evaluates that condition when the restart is due.
    /// </summary>
    private static Member[] FilterMembers(CtlContext context, ParsedArguments args, Member[] members, bool isImmediate)
    {
        if (args.Has(Pending) && isImmediate)
        {
            members = [.. members.Where(member => member.PendingRestart)];
            if (members.Length == 0)
            {
                context.Log.Warning("None of the selected members has a pending restart: nothing to do");
            }
        }

        return args.Has(Any) && members.Length > 0 ? [members[Random.Shared.Next(members.Length)]] : members;
    }

    private static async Task ConfirmAsync(
        CtlContext context,
        Member[] members,
        DateTimeOffset? scheduledAt,
        bool pendingOnly,
        CancellationToken cancellationToken
    )
    {
        if (scheduledAt is not { } time)
        {
            await MemberSelection.ConfirmAsync(context, "restart", members, cancellationToken);
            return;
        }

        var names = MemberSelection.JoinNames(members);
        var question = pendingOnly
            ? "The nodes needing a restart will be identified at the scheduled time, "
                + "and might be different from the ones showing pending restart right now. Is this fine?"
            : $"Are you sure you want to schedule restart of members {names} at {IsoTime.FormatWithSpace(time)}?";
        if (!await context.Prompts.ConfirmAsync(question, cancellationToken))
        {
            throw new CtlException("Aborted scheduled restart");
        }
    }

    private static async Task<JsonObject> BuildRequestAsync(
        CtlContext context,
        ParsedArguments args,
        DateTimeOffset? scheduledAt,
        CancellationToken cancellationToken
    )
    {
        var version = args.GetText(PgVersion);
        if (version is null && !args.Has(CommonOptions.Force))
        {
            // The prompt uses patronictl's wording.
            version = await context.Prompts.AskAsync(
                "Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ",
                defaultValue: "",
                cancellationToken
            );
        }

        var request = new JsonObject();
        if (args.Has(Pending))
        {
            request["restart_pending"] = true;
        }

        if (!string.IsNullOrEmpty(version))
        {
            PostgresVersionText.Validate(version);
            request["postgres_version"] = version;
        }

        if (scheduledAt is { } time)
        {
            request["schedule"] = IsoTime.Format(time);
        }

        if (args.GetText(Timeout) is { } timeout)
        {
            request["timeout"] = timeout;
        }

        return request;
    }

    private static async Task SendAsync(
        CtlContext context,
        Member[] members,
        JsonObject request,
        bool isScheduled,
        bool force,
        CancellationToken cancellationToken
    )
    {
        var report = new ActionReport(context);
        foreach (var member in members)
        {
            // A member can have only one scheduled restart. With --force, the new one replaces the old one.
            if (isScheduled && force && RestartCancellation.HasScheduledRestart(member))
            {
                await RestartCancellation.CancelAsync(context, report, member, quiet: true, cancellationToken);
            }

            var response = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                "restart",
                request,
                MemberApi.LongOperationTimeout,
                cancellationToken
            );
            report.Print(member, "restart", response, DescribeResponse(member, response));
            await context.Terminal.Out.FlushAsync(cancellationToken); // the next restart may take minutes
        }

        report.ThrowIfAnyUnreachable();
    }

    private static string? DescribeResponse(Member member, MemberApiResult response) =>
        response switch
        {
            MemberApiResult.Responded { StatusCode: 200 } => $"Success: restart on member {member.Name}",
            MemberApiResult.Responded { StatusCode: 202 } => $"Success: restart scheduled on member {member.Name}",
            MemberApiResult.Responded { StatusCode: 409 } =>
                $"Failed: another restart is already scheduled on member {member.Name}",
            _ => null,
        };
}
