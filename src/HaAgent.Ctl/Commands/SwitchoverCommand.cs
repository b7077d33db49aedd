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

    public static readonly OptionSpec AllowSlotLoss = new(
        ["--allow-slot-loss"],
        OptionKind.Flag,
        "Accept the loss of a logical slot that is permanent or in use. Its consumer loses unread changes."
    );

    public override CommandSpec Spec { get; } =
        new(
            "switchover",
            "Switch the leader role over to another member.",
            [CommonOptions.OptionalCluster],
            [
                CommonOptions.Group,
                CommonOptions.Site,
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
                "A candidate without a usable copy of a logical slot that is permanent or in use is refused, even with --force.",
            ],
            Examples =
            [
                new CommandExample("switchover demo", "Switch over interactively."),
                new CommandExample(
                    "switchover demo --leader node1 --candidate node2 --force",
                    "Switch over to node2 without prompts."
                ),
                new CommandExample("switchover demo --candidate node2 --dry-run", "Check a switchover to node2."),
                new CommandExample("switchover demo --scheduled 2030-01-01T03:00+01:00", "Schedule a switchover."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        var site = args.GetText(CommonOptions.Site);
        if (site is not null && args.Has(LeaderChange.CandidateOption))
        {
            throw new CtlException("--candidate and --site are mutually exclusive options");
        }

        if (args.Has(DryRunReport.Option))
        {
            var request = new OperatorRequest.Switchover(
                new NodeName(args.GetText(Leader) ?? ""),
                new NodeName(args.GetText(LeaderChange.CandidateOption) ?? ""),
                ScheduleText.Parse(args.GetText(Scheduled), context.Clock),
                args.Has(AllowSlotLoss),
                site
            );
            await DryRunReport.RunAsync(args, context, request);
            return;
        }

        var change = await LeaderChange.BeginAsync(context, "switchover", site);
        var leader = await GetLeaderAsync(context, change);
        var candidate = await change.GetCandidateAsync();

        // The space before the parenthesis is in the prompt of patronictl too.
        var question = $"When should the switchover take place (e.g. {ScheduleText.FormatExample(context.Clock)} ) ";
        var scheduledAt = ScheduleText.Parse(await context.GetOrAskAsync(Scheduled, question, "now"), context.Clock);
        if (scheduledAt is not null && change.Config.Modes.IsPaused)
        {
            throw new CtlException("Can't schedule switchover in the paused state");
        }

        change.AllowSlotLoss = args.Has(AllowSlotLoss);
        if (scheduledAt is null)
        {
            // For a scheduled switchover, the leader checks the permanent slots later.
            await change.CheckSlotsAsync(candidate);
        }

        change.CheckSlotsInUse(candidate);
        change.WarnOfSlotLoss(candidate);
        await change.ConfirmAsync(scheduledAt);
        await change.SubmitAsync(leader, candidate, scheduledAt);
    }

    /// <summary>
    /// Returns the leader. As in <c>patronictl</c>, naming another member is an error, so that a command that was
    /// written before a leader change does not demote the new leader.
    /// </summary>
    private static async Task<Member> GetLeaderAsync(CtlContext context, LeaderChange change)
    {
        var leader = change.Cluster.LeaderMember ?? throw new CtlException("This cluster has no leader");
        var role = change.Config.Modes.IsStandbyCluster ? "Standby Leader" : "Primary";
        var given = await context.GetOrAskAsync(Leader, role, leader.Name.Value);
        return given == leader.Name.Value
            ? leader
            : throw new CtlException($"Member {given} is not the leader of cluster {context.ClusterName}");
    }
}
