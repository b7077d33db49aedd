using HaAgent.Hosting.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Features.Health.Scheduling;

/// <summary>The input of a <see cref="NodeCheck"/>.</summary>
/// <param name="Options">The local configuration as of the last reload.</param>
internal sealed record CheckContext(NodeStatus Status, AgentOptions Options)
{
    /// <inheritdoc cref="ServingLeader.Current"/>
    public Member? ServingLeader { get; init; }

    /// <summary>The members that this agent has seen, including those whose keys have expired since.</summary>
    public IEnumerable<Member> KnownMembers { get; init; } = [];

    /// <summary>The faults that the HA loop and the last runs of the frequent checks have found.</summary>
    public IReadOnlyList<Finding> Faults { get; init; } = [];

    /// <summary>When this round of checks began. Its checks may share what has been read since.</summary>
    public Instant StartedAt { get; init; }

    /// <summary>
    /// The findings of this check's last run, marked as unconfirmed. A check returns those that it could not examine
    /// again, because a failure to look does not show that a problem has ended.
    /// </summary>
    public IEnumerable<Finding> Earlier { get; init; } = [];

    /// <summary>Whether an operator has asked for this run, as with <c>haagentctl doctor</c>.</summary>
    public bool IsRequested { get; init; }

    /// <summary>Whether the routes of the applications should lead to this member now.</summary>
    public bool IsServing => ServingLeader?.Name == Status.Name;

    public AdviceCommands Commands => new(Status.Scope, Status.Name);

    /// <summary>Whether the last DCS snapshot names this member as the leader.</summary>
    public bool IsLeader => Status.LastCluster?.LeaderName == Status.Name;

    /// <summary>Adds the selected <see cref="Earlier"/> findings, unless one of their kind was found again.</summary>
    public List<Finding> KeepEarlier(List<Finding> found, Func<Finding, bool> isUnchecked) =>
        [.. found, .. Earlier.Where(old => isUnchecked(old) && !found.Exists(finding => finding.Id == old.Id))];
}
