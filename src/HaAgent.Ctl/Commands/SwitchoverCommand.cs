using HaAgent.Core.State.Requests;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Prompts;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>
/// <c>switchover</c>: hands the leader role over to another member, immediately or at a scheduled time.
/// </summary>
internal sealed class SwitchoverCommand : CtlCommand
{
    private static readonly OptionSpec Leader = new(
        ["--leader", "--primary"],
        OptionKind.Text,
        "Name of the current leader.",
        "NAME"
    );

    private static readonly OptionSpec Scheduled = new(
        ["--scheduled"],
        OptionKind.Text,
        "Time of the switchover in an unambiguous format (e.g. ISO 8601), or \"now\".",
        "TIME"
    );

    private static readonly OptionSpec AllowSlotLoss = new(
        ["--allow-slot-loss"],
        OptionKind.Flag,
        "Accept a candidate without a usable copy of a permanent logical slot. Its consumer loses unread changes."
    );

    public override CommandSpec Spec { get; } =
        new(
            "switchover",
            "Switch the leader role over to another member.",
            [CommonOptions.OptionalCluster],
            [
                CommonOptions.Group,
                Leader,
                LeaderChange.CandidateOption,
                Scheduled,
                AllowSlotLoss,
                DryRunReport.Option,
                CommonOptions.Force,
                CommonOptions.Reason,
                CommonOptions.Help,
            ]
        )
        {
            Topic = CommandTopic.Leadership,
            Details =
            [
                "The leader shuts down cleanly before the candidate is promoted, so no committed transaction is lost. "
                    + "The command prompts for the leader, the candidate and the time unless they are given as options.",
                "A candidate that lacks a usable copy of a permanent logical slot is refused, even with --force.",
                "The exit status is 0 even if the cluster refuses, so check the output for "
                    + "\"Successfully switched over\".",
            ],
            Examples =
            [
                new CommandExample("switchover batman", "Switch over interactively."),
                new CommandExample(
                    "switchover batman --leader n0 --candidate n1 --force",
                    "Switch over to n1 without prompts."
                ),
                new CommandExample("switchover batman --candidate n1 --dry-run", "Check a switchover to n1."),
                new CommandExample("switchover batman --scheduled 2030-01-01T03:00+01:00", "Schedule a switchover."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context, CancellationToken cancellationToken)
    {
        if (args.Has(DryRunReport.Option))
        {
            var request = new OperatorRequest.Switchover(
                new NodeName(args.GetText(Leader) ?? ""),
                new NodeName(args.GetText(LeaderChange.CandidateOption) ?? ""),
                ScheduleText.Parse(args.GetText(Scheduled), context.Clock),
                args.Has(AllowSlotLoss)
            );
            await DryRunReport.RunAsync(args, context, request, cancellationToken);
            return;
        }

        var force = args.Has(CommonOptions.Force);
        await using var change = await LeaderChange.BeginAsync(context, "switchover", args, cancellationToken);
        var leader = await GetLeaderAsync(args.GetText(Leader), change, force, cancellationToken);
        var candidate = await change.GetCandidateAsync(
            args.GetText(LeaderChange.CandidateOption),
            force,
            cancellationToken
        );
        if (candidate is not null)
        {
            change.CheckCandidate(candidate);
        }

        var scheduledAt = await GetScheduleAsync(context, args.GetText(Scheduled), force, cancellationToken);
        if (scheduledAt is not null && change.Config.IsPaused)
        {
            throw new CtlException("Can't schedule switchover in the paused state");
        }

        change.AllowSlotLoss = args.Has(AllowSlotLoss);
        if (scheduledAt is null)
        {
            // For a scheduled switchover, the leader checks the slots later.
            await change.CheckSlotsAsync(candidate, cancellationToken);
        }

        change.WarnOfSlotLoss(candidate);
        if (!force)
        {
            await change.ConfirmAsync(scheduledAt, cancellationToken);
        }

        await change.SubmitAsync(leader, candidate, scheduledAt, cancellationToken);
    }

    private static async Task<Member> GetLeaderAsync(
        string? given,
        LeaderChange change,
        bool force,
        CancellationToken cancellationToken
    )
    {
        if (change.Cluster.LeaderMember is not { } leader)
        {
            throw new CtlException("This cluster has no leader");
        }

        if (given is null && !force)
        {
            var role = change.Config.IsStandbyCluster ? "Standby Leader" : "Primary";
            given = await change.Context.Prompts.AskAsync(role, leader.Name.Value, cancellationToken);
        }

        return given is null || given == leader.Name.Value
            ? leader
            : throw new CtlException($"Member {given} is not the leader of cluster {change.ClusterName}");
    }

    private static async Task<DateTimeOffset?> GetScheduleAsync(
        CtlContext context,
        string? given,
        bool force,
        CancellationToken cancellationToken
    )
    {
        if (given is null && !force)
        {
            var example = ScheduleText.FormatExample(context.Clock);
            given = await context.Prompts.AskAsync(
                $"When should the switchover take place (e.g. {example} ) ",
                "now",
                cancellationToken
            );
        }

        return ScheduleText.Parse(given, context.Clock);
    }
}
