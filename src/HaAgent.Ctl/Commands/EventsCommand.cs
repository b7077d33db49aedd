using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Events;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;

namespace HaAgent.Ctl.Commands;

/// <summary><c>events</c>: prints the merged journals of the members.</summary>
internal sealed class EventsCommand : CtlCommand
{
    private const int DefaultLimit = 100;
    private static readonly TimeSpan FollowInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MemberListInterval = TimeSpan.FromSeconds(5);

    private static readonly OptionSpec Since = new(
        ["--since"],
        OptionKind.Text,
        "Show the events since this time (e.g. ISO 8601), or within this period (e.g. 30s, 15m, 2h, 7d).",
        "TIME"
    );

    private static readonly OptionSpec Limit = new(
        ["--limit", "-n"],
        OptionKind.Integer,
        "Show only this many of the last events. The default is 100, or all with --since.",
        "COUNT"
    );

    private static readonly OptionSpec Kind = new(
        ["--kind"],
        OptionKind.Choice,
        "Show only events of this kind. Can be repeated.",
        "KIND"
    )
    {
        Choices = [.. EventKinds.All],
    };

    private static readonly OptionSpec Findings = new(
        ["--findings"],
        OptionKind.Flag,
        "Also show when each finding began and ended."
    );

    private static readonly OptionSpec Follow = new(["--follow"], OptionKind.Flag, "Keep printing new events.");

    private static readonly OptionSpec Format = CommonOptions.Format with { Choices = ["pretty", "json"] };

    public override CommandSpec Spec { get; } =
        new(
            "events",
            "Show what has happened in the cluster, and why.",
            [CommonOptions.OptionalCluster],
            [Since, Limit, Kind, Findings, Follow, Format, CommonOptions.Help]
        )
        {
            Topic = CommandTopic.Inspection,
            Details =
            [
                "Merges the journals of the members, oldest event first. Each event names its initiator in brackets. "
                    + "A leader change also shows its cause, and the phases of the gap in writes.",
                "Findings are omitted unless --findings is given, or --kind selects them.",
                "Members whose events are missing are reported on stderr. The exit status is 1 if an agent does not "
                    + "return its journal. The JSON format is an array or, with --follow, one object per line.",
            ],
            Examples =
            [
                new CommandExample("events demo --since 2h", "Show the events of the last two hours."),
                new CommandExample("events --kind leader_change -n 1", "Show the last leader change."),
                new CommandExample("events --follow -f json", "Print new events as they happen, as JSON."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var since = SinceOption.Parse(Spec, args.GetText(Since), context.Clock);
        var limit = args.GetNumber(Limit) ?? (args.Has(Since) ? int.MaxValue : DefaultLimit);
        if (limit < 0)
        {
            throw new UsageException(Spec, "--limit must not be negative.");
        }

        var feed = new EventFeed(context.Api, context.Log, context.Clock);
        feed.AddMembers(await FindMembersAsync(context));
        var all = await feed.ReadAsync(Timeout.InfiniteTimeSpan, context.Cancellation);

        // With --follow, an agent may still start and respond later.
        if (!feed.HasAnyResponse && !args.Has(Follow))
        {
            throw new CtlException(
                $"No member of cluster {context.ClusterName} has returned a journal. Check that its agents are running."
            );
        }

        var events = Select(all).TakeLast((int)Math.Min(limit, int.MaxValue)).ToList();

        // Without this warning, a leader change would seem complete although the journal of the former leader is
        // missing.
        var mentioned = events.Select(entry => entry.PreviousLeader ?? entry.Member).Distinct();
        foreach (var absent in mentioned.Where(member => !feed.Contains(member)))
        {
            context.Log.Warning($"Member {absent}: its own events are missing, because it has left the cluster");
        }

        Print(context, args, events);
        if (feed.IsIncomplete)
        {
            context.MarkFailed();
        }

        if (args.Has(Follow))
        {
            await FollowAsync(context, feed, batch => Print(context, args, [.. Select(batch)]));
        }

        IEnumerable<ClusterEvent> Select(ImmutableArray<ClusterEvent> batch) =>
            batch.Where(entry => entry.Time >= since && IsRequested(entry, args));
    }

    /// <summary>Findings are hidden by default, because those that come and go would bury the changes.</summary>
    private static bool IsRequested(ClusterEvent entry, ParsedArguments args)
    {
        if (entry.Finding is not null && args.Has(Findings))
        {
            return true;
        }

        return args.Has(Kind) ? args.GetAll(Kind).Contains(entry.Kind) : entry.Finding is null;
    }

    /// <summary>
    /// Returns the members in the DCS. The journals are also needed while the DCS is unavailable, so the command then
    /// asks the local agent, if that belongs to the cluster.
    /// </summary>
    private static async Task<IEnumerable<Member>> FindMembersAsync(CtlContext context)
    {
        try
        {
            return (await context.Dcs.ReadAsync()).Members;
        }
        catch (CtlException failure)
            when (context.ClusterName == context.Settings.Scope && context.Settings.FindLocalApiUrl() is { } url)
        {
            context.Log.Warning($"{failure.Message} Using the members that the local agent last saw.");
            var (local, others) = await MemberSurvey.AskForMembersAsync(context, url);

            // Without their member keys, it is unknown which members run Patroni, so all of them are asked.
            return others
                .Prepend(new Member { Name = local.Name, ApiUrl = url })
                .Select(member => member with { RunsHaAgent = true });
        }
    }

    /// <summary>Prints new events until the operator interrupts the command. A slow DCS does not delay them.</summary>
    private static async Task FollowAsync(
        CtlContext context,
        EventFeed feed,
        Action<ImmutableArray<ClusterEvent>> print
    )
    {
        var memberList = ReadMembersLaterAsync(context);
        while (true)
        {
            await context.SleepAsync(FollowInterval);
            if (memberList.IsCompleted)
            {
                feed.AddMembers(await memberList);
                memberList = ReadMembersLaterAsync(context);
            }

            print(await feed.ReadAsync(FollowInterval, context.Cancellation));
        }
    }

    private static async Task<ImmutableArray<Member>> ReadMembersLaterAsync(CtlContext context)
    {
        await Task.Delay(MemberListInterval, context.Clock, context.Cancellation);
        try
        {
            return (await context.Dcs.ReadAsync()).Members;
        }
        catch (CtlException)
        {
            return []; // The known members report the outage as an event.
        }
    }

    private static void Print(CtlContext context, ParsedArguments args, List<ClusterEvent> events)
    {
        if (args.GetText(Format) != "json")
        {
            var width = events.Select(entry => entry.Member.Length).DefaultIfEmpty().Max();
            events.ForEach(entry =>
                context.Terminal.Out.Write(EventText.Render(entry, width, context.Clock.LocalTimeZone))
            );
            return;
        }

        // With --follow, an array would never end, so each event is a document of its own.
        var objects = events.Select(entry => JsonSerializer.SerializeToNode(entry, EventJson.Default.ClusterEvent));
        foreach (var document in args.Has(Follow) ? objects : [new JsonArray([.. objects])])
        {
            context.Terminal.WriteLine(JsonText.Spaced(document));
        }
    }
}
