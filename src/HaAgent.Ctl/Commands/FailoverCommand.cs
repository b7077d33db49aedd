using HaAgent.Core.State.Requests;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Diagnostics.Explanations;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary><c>failover</c>: promotes a given member, even if the cluster has no leader.</summary>
internal sealed class FailoverCommand : CtlCommand
{
    private static readonly OptionSpec AllowDataLoss = new(
        ["--allow-data-loss"],
        OptionKind.Flag,
        "Fail over even if another member has more WAL than the candidate."
    );

    public override CommandSpec Spec { get; } =
        new(
            "failover",
            "Fail over to a given member, even if there is no leader.",
            [CommonOptions.OptionalCluster],
            [
                CommonOptions.Group,
                CommonOptions.Site,
                LeaderChange.CandidateOption,
                AllowDataLoss,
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
                "Use this command when the cluster has no leader or a switchover is not possible. If the leader is "
                    + "healthy, use switchover instead.",
                "The failover is refused while another running member that could be promoted has more WAL than the "
                    + "candidate will have. --force does not override that.",
            ],
            Examples =
            [
                new CommandExample("failover demo --candidate node2", "Make node2 the leader."),
                new CommandExample("failover demo --candidate node2 --dry-run", "Show what that would lose."),
            ],
        };

    public override async Task RunAsync(ParsedArguments args, CtlContext context)
    {
        if (args.Has(DryRunReport.Option))
        {
            var name = args.GetText(LeaderChange.CandidateOption);
            if (string.IsNullOrEmpty(name))
            {
                throw new CtlException("A failover needs a specific candidate. Name it with --candidate.");
            }

            await DryRunReport.RunAsync(
                args,
                context,
                new OperatorRequest.Failover(new NodeName(name), args.Has(AllowDataLoss))
            );
            return;
        }

        // --site only limits the candidates that the prompt offers, so a named candidate overrides it.
        var site = args.Has(LeaderChange.CandidateOption) ? null : args.GetText(CommonOptions.Site);
        var change = await LeaderChange.BeginAsync(context, "failover", site);
        var candidate = await change.GetCandidateAsync()
            ?? throw new CtlException("Failover could be performed only to a specific candidate");
        change.AllowDataLoss = args.Has(AllowDataLoss);
        await CheckWalAsync(context, change, candidate);
        change.WarnOfSlotLoss(candidate);

        if (IsAsynchronous(change, candidate))
        {
            await context.ConfirmAsync(
                $"Are you sure you want to failover to the asynchronous node {candidate}?",
                "Aborting failover"
            );
        }

        await change.ConfirmAsync(scheduledAt: null);

        await change.SubmitAsync(leader: null, candidate, scheduledAt: null);
    }

    /// <summary>
    /// Refuses to discard the WAL of another member. The client checks that too, because the request may go to Patroni,
    /// or straight to the DCS if the leader is unreachable.
    /// </summary>
    /// <exception cref="CtlException">Another member has more WAL, and its loss is not allowed.</exception>
    private static async Task CheckWalAsync(CtlContext context, LeaderChange change, string candidate)
    {
        if (change.AllowDataLoss)
        {
            return;
        }

        // A running leader checks the request itself, and first waits for a candidate that is reconnecting.
        var survey = await MemberSurvey.CollectAsync(context, change.Cluster);
        var leaderChecks = survey.LeaderPosition.IsKnown && change.Cluster.LeaderMember is { RunsHaAgent: true };
        if (!leaderChecks && DryRun.FindDiscardedWal(survey, new NodeName(candidate)) is { } refusal)
        {
            throw new CtlException(refusal);
        }
    }

    /// <summary>
    /// Returns whether synchronous mode is active but <c>/sync</c> does not name the candidate, which may then lack
    /// acknowledged commits. Like <c>patronictl</c>, the command asks a second question in that case.
    /// </summary>
    private static bool IsAsynchronous(LeaderChange change, string candidate)
    {
        var sync = change.Cluster.Sync;
        if (!change.Config.Modes.IsSynchronous || !sync.IsActive)
        {
            return false;
        }

        return !sync.Voters.Append(sync.Leader.Value).Contains(candidate, StringComparer.OrdinalIgnoreCase);
    }
}
