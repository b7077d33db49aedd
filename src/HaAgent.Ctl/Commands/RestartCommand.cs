using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Members;
using HaAgent.Ctl.Prompts;
using HaAgent.Ctl.Rest;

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
        "Time of the restart in an unambiguous format (e.g. ISO 8601), or now.",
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
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Servers,
            Details =
            [
                "The command prompts for the time and the version limit unless they are given as options. The "
                    + "member's agent stores a scheduled restart. Use list to show it and flush to cancel it.",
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
        var name = args.One(CommonOptions.Cluster)!; // the parser requires this argument
        await using var dcs = context.Open(name);
        var cluster = await dcs.ReadAsync(cancellationToken);
        var members = MemberSelection.Choose(context, cluster, name, MembersAsked.By(args));

        var when = args.Text(Scheduled);
        if (when is null && !force)
        {
            var example = ScheduleText.Example(context.Clock);
            when = await context.Prompts.AskAsync(
                $"When should the restart take place (e.g. {example}) ",
                "now",
                cancellationToken
            );
        }

        var at = ScheduleText.Parse(when, context.Clock);
        members = Narrow(context, args, members, isNow: at is null);
        if (members.Length == 0)
        {
            return;
        }

        if (!force)
        {
            await ConfirmAsync(context, members, at, args.Has(Pending), cancellationToken);
        }

        var request = await RequestAsync(context, args, at, cancellationToken);
        if (at is not null && ClusterConfig.Of(cluster).IsPaused)
        {
            throw new CtlException("Can't schedule restart in the paused state");
        }

        await SendAsync(context, members, request, isScheduled: at is not null, force, cancellationToken);
    }

    /// <summary>
    /// Applies <c>--pending</c> and <c>--any</c>. For a scheduled restart, each member evaluates <c>--pending</c>
    /// itself when the restart is due.
    /// </summary>
    private static Member[] Narrow(CtlContext context, ParsedArguments args, Member[] members, bool isNow)
    {
        if (args.Has(Pending) && isNow)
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
        DateTimeOffset? at,
        bool pending,
        CancellationToken cancellationToken
    )
    {
        if (at is not { } time)
        {
            await MemberSelection.ConfirmAsync(context, "restart", members, cancellationToken);
            return;
        }

        var names = MemberSelection.Names(members);
        var question = pending
            ? "The nodes needing a restart will be identified at the scheduled time, "
                + "and might be different from the ones showing pending restart right now. Is this fine?"
            : $"Are you sure you want to schedule restart of members {names} at {IsoTime.TextWithBlank(time)}?";
        if (!await context.Prompts.ConfirmAsync(question, cancellationToken))
        {
            throw new CtlException("Aborted scheduled restart");
        }
    }

    private static async Task<JsonObject> RequestAsync(
        CtlContext context,
        ParsedArguments args,
        DateTimeOffset? at,
        CancellationToken cancellationToken
    )
    {
        var version = args.Text(PgVersion);
        if (version is null && !args.Has(CommonOptions.Force))
        {
            version = await context.Prompts.AskAsync(
                "Restart if the PostgreSQL version is less than provided (e.g. 9.5.2) ",
                whenEmpty: "",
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
            PostgresVersionText.Check(version);
            request["postgres_version"] = version;
        }

        if (at is { } time)
        {
            request["schedule"] = IsoTime.Text(time);
        }

        if (args.Text(Timeout) is { } timeout)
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
            if (isScheduled && force && ScheduledRestart.IsOn(member))
            {
                await ScheduledRestart.DeleteAsync(context, report, member, silent: true, cancellationToken);
            }

            var answer = await context.Api.SendAsync(
                HttpMethod.Post,
                member,
                "restart",
                request,
                MemberApi.Patiently,
                cancellationToken
            );
            report.Tell(member, "restart", answer, Meaning(member, answer));
            await context.Terminal.Out.FlushAsync(cancellationToken); // the next restart may take minutes
        }

        report.End();
    }

    private static string? Meaning(Member member, ApiAnswer answer) =>
        answer switch
        {
            ApiAnswer.Responded { Code: 200 } => $"Success: restart on member {member.Name}",
            ApiAnswer.Responded { Code: 202 } => $"Success: restart scheduled on member {member.Name}",
            ApiAnswer.Responded { Code: 409 } =>
                $"Failed: another restart is already scheduled on member {member.Name}",
            _ => null,
        };
}
