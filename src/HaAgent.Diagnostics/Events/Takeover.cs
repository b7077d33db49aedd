using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Model.Cluster;
using HaAgent.Model.Events;
using HaAgent.Model.Values;

namespace HaAgent.Diagnostics.Events;

/// <summary>What a member knows about a leader change when it first sees the new leader key.</summary>
/// <param name="Previous">The last leader; null if this agent has seen none.</param>
/// <param name="At">When this member saw the new leader key.</param>
public sealed record Takeover(NodeName Leader, Member? Previous, Instant At)
{
    /// <summary>
    /// Whether this member is promoted under a leader key that it already held. <see cref="At"/> is then the start of
    /// the promotion.
    /// </summary>
    public bool HasKeptLock { get; init; }

    /// <summary>How the previous leader key disappeared; null if this member did not see the lock free.</summary>
    public LeaderLoss? Loss { get; init; }

    /// <summary>In an early takeover, the first probes that the previous leader's host failed; else null.</summary>
    public HostsProbed? FailedProbes { get; init; }

    /// <summary>The version with which this term's leader key was written. All members see the same one.</summary>
    public DcsVersion Term { get; init; }

    /// <summary>The operator's request in <c>/failover</c> that led to the change; null if there was none.</summary>
    public FailoverRequest? Request { get; init; }

    /// <summary>Finds out who made the <see cref="Request"/>.</summary>
    public RequestSearch? RequestSearch { get; init; }

    /// <summary>The rule by which this member took over without a request; otherwise null.</summary>
    public EventInitiator? Rule { get; init; }

    /// <summary>What this member knew when it won the election; null if it did not win one.</summary>
    public string? Election { get; init; }

    /// <summary>How long after its last renewal a lease expires.</summary>
    public TimeSpan LeaseExpiry { get; init; }

    /// <summary>
    /// Since when this member has seen the DCS available in one Raft term; null if the DCS does not show its term.
    /// </summary>
    public Instant? DcsStableSince { get; init; }

    /// <summary>The end of the WAL that this member has received from the previous leader.</summary>
    public Lsn Received { get; init; }

    /// <summary>
    /// The time of the last commit that this member has replayed, by the previous leader's wall clock.
    /// </summary>
    public DateTimeOffset? LastCommit { get; init; }

    /// <summary>How this member's own last term as the leader ended; null if it had none.</summary>
    public ServerStop? OwnStop { get; init; }

    /// <summary>
    /// Completes when the local server has been promoted, or with null if this member loses the lock first. The
    /// property is null unless this member is the new leader and needs a promotion.
    /// </summary>
    public Task<PromotionTimes?>? Promotion { get; init; }
}
