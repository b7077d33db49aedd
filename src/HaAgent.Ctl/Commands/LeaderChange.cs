using HaAgent.Core.Rules.Slots;
using HaAgent.Ctl.CommandLine;
using HaAgent.Ctl.Errors;
using HaAgent.Ctl.Execution;
using HaAgent.Ctl.Members;
using HaAgent.Model.Cluster;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Ctl.Commands;

/// <summary>The steps that the <c>switchover</c> and <c>failover</c> commands share.</summary>
internal sealed class LeaderChange(CtlContext context, string action, ClusterState cluster, string? site)
{
    public static readonly OptionSpec CandidateOption = new(
        ["--candidate"],
        OptionKind.Text,
        "Name of the member to promote.",
        "NAME"
    );

    private static readonly TimeSpan SlotCopyTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The latest snapshot. <see cref="CheckSlotsAsync"/> replaces it while it waits.</summary>
    public ClusterState Cluster { get; private set; } = cluster;

    /// <summary>The dynamic configuration when the command began.</summary>
    public ClusterConfig Config { get; } = ClusterConfig.From(cluster);

    /// <summary>Whether the operator accepts a candidate that lacks copies of logical slots.</summary>
    public bool AllowSlotLoss { get; set; }

    /// <summary>Whether the operator accepts a candidate that has less WAL than another member.</summary>
    public bool AllowDataLoss { get; set; }

    /// <summary>Reads the cluster from the DCS and prints the member table.</summary>
    /// <param name="action"><c>switchover</c> or <c>failover</c>.</param>
    /// <param name="site">The site of the candidates; null for any.</param>
    public static async Task<LeaderChange> BeginAsync(CtlContext context, string action, string? site)
    {
        var cluster = await context.Dcs.ReadAsync();
        context.Terminal.WriteLine("Current cluster topology");
        MemberTable.Print(context, cluster);
        return new LeaderChange(context, action, cluster, site);
    }

    /// <summary>Returns the candidate from the command line or a prompt; null if the operator named none.</summary>
    /// <exception cref="CtlException">No member is eligible, or the named one is not.</exception>
    public async Task<string?> GetCandidateAsync()
    {
        var candidates = GetEligibleCandidates();
        if (candidates.Length == 0)
        {
            throw new CtlException($"No candidates found to {action} to" + (site is null ? "" : $" in site {site}"));
        }

        if (site is not null && action == "switchover")
        {
            // The leader chooses within the site. A Patroni without sites would ignore the field, and choose anywhere.
            if (Cluster.LeaderMember is { RunsHaAgent: false, Site: null })
            {
                throw new CtlException("The leader runs a Patroni without sites. Use --candidate instead of --site.");
            }

            return null;
        }

        var names = string.Join(", ", candidates.Select(name => $"'{name}'"));
        var candidate = await context.GetOrAskAsync(CandidateOption, $"Candidate [{names}]", defaultValue: "");
        if (candidate.Length > 0 && !candidates.Contains(candidate))
        {
            throw new CtlException(
                candidate == Cluster.LeaderName.Value
                    ? $"Member {candidate} is already the leader of cluster {context.ClusterName}"
                    : $"Member {candidate} does not exist in cluster {context.ClusterName} or is tagged as nofailover"
            );
        }

        return candidate.Length > 0 ? candidate : null;
    }

    /// <summary>
    /// Verifies that no permanent logical slot would be lost, unless <see cref="AllowSlotLoss"/> is set or the dynamic
    /// configuration is invalid. The client performs this check because Patroni, which the leader may be running, does
    /// not. Under an HaAgent leader it waits briefly, because the members verify their copies after each leader change.
    /// </summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    /// <exception cref="CtlException">A permanent logical slot would be lost.</exception>
    public async Task CheckSlotsAsync(string? candidate)
    {
        if (AllowSlotLoss || Config.Settings is not { } settings)
        {
            return;
        }

        var names = GetSuccessors(candidate);
        var remaining = Cluster.LeaderMember?.RunsHaAgent == true ? SlotCopyTimeout : TimeSpan.Zero;
        while (RequiredSlots.FromStatus(Cluster, settings).CheckSwitchover(names) is { } problem)
        {
            if (remaining <= TimeSpan.Zero)
            {
                throw new CtlException(problem);
            }

            await context.SleepAsync(PollInterval);
            remaining -= PollInterval;
            Cluster = await context.Dcs.ReadAsync();
        }
    }

    /// <summary>Verifies that no slot in use would be lost, unless <see cref="AllowSlotLoss"/> is set.</summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    /// <exception cref="CtlException">Such a slot would be lost.</exception>
    public void CheckSlotsInUse(string? candidate)
    {
        if (!AllowSlotLoss && SlotsInUse.FindRefusal(Cluster, GetSuccessors(candidate)) is { } refusal)
        {
            throw new CtlException(PrintableText.Escape($"switchover is not possible: {refusal}"));
        }
    }

    /// <summary>Warns of the replication slots that would be lost.</summary>
    /// <param name="candidate">Null if the operator named no candidate.</param>
    public void WarnOfSlotLoss(string? candidate)
    {
        if (Config.Settings is not { } settings)
        {
            return;
        }

        if (SlotLoss.Describe(Cluster, settings, GetSuccessors(candidate)) is { } loss)
        {
            context.Log.Hint($"With this {action}, {loss}");
        }
    }

    /// <summary>Asks the operator for confirmation.</summary>
    /// <exception cref="CtlException">The operator declined.</exception>
    public async Task ConfirmAsync(DateTimeOffset? scheduledAt)
    {
        var operation = scheduledAt is { } time
            ? $"schedule {action} of cluster {context.ClusterName} at {IsoTime.Format(time)}"
            : $"{action} cluster {context.ClusterName}";
        var demoting = Cluster.LeaderName.IsNone ? "" : $", demoting current leader {Cluster.LeaderName}";
        await context.ConfirmAsync(
            $"Are you sure you want to {operation}{demoting}?",
            scheduledAt is null ? $"Aborting {action}" : $"Aborting scheduled {action}"
        );
    }

    /// <inheritdoc cref="LeaderChangeSender.SendAsync"/>
    /// <param name="leader">The current leader for a switchover; null for a failover.</param>
    public Task SubmitAsync(Member? leader, string? candidate, DateTimeOffset? scheduledAt)
    {
        var request = new LeaderChangeRequest(action, leader, candidate, GetSuccessors(candidate))
        {
            Site = candidate is null ? site : null,
            ScheduledAt = scheduledAt,
            AllowSlotLoss = AllowSlotLoss,
            AllowDataLoss = AllowDataLoss,
        };
        return new LeaderChangeSender(context, Cluster, Config, request).SendAsync();
    }

    /// <summary>Returns the members that may become the leader: the candidate, or else all eligible ones.</summary>
    private NodeName[] GetSuccessors(string? candidate) =>
        [.. (candidate is null ? GetEligibleCandidates() : [candidate]).Select(name => new NodeName(name))];

    private string[] GetEligibleCandidates() =>
        [.. Cluster.Members.Where(IsEligible).Select(member => member.Name.Value).Order(StringComparer.Ordinal)];

    /// <summary>As in <c>patronictl</c>, only the tags count. The agents check the health and the lag.</summary>
    private bool IsEligible(Member member)
    {
        var mayBePromoted = !member.Tags.NoFailover && member.Tags.FailoverPriority > 0;
        var isInSite = site is null || member.Site == site;
        return member.Name != Cluster.LeaderName && mayBePromoted && isInSite;
    }
}
