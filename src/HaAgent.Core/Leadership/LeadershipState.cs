using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Leadership;

/// <summary>This node's write authority and the state of its requests about the leader lock.</summary>
/// <remarks>Only the methods in this file grant or revoke write authority.</remarks>
public sealed record LeadershipState
{
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(500);

    /// <summary>If the loop is awake anyway, it renews a lease whose last renewal is at least this old.</summary>
    private static readonly TimeSpan RenewalAge = TimeSpan.FromSeconds(1);

    /// <summary>The write authority, ignoring pause mode.</summary>
    public NodeAuthority Authority { get; private init; } = new NodeAuthority.None();

    /// <summary>The DCS ID of the last confirmed lease; 0 if there was none.</summary>
    public long LeaseId { get; private init; }

    /// <summary>The timing settings of the DCS client; null until the loop has configured it.</summary>
    public Timing? StoreTiming { get; private init; }

    /// <summary>When the next renewal is due; zero means immediately.</summary>
    public Instant RenewAt { get; private init; }

    /// <summary>Whether the outcome of the last renewal is unknown.</summary>
    public bool IsUnanswered { get; private init; }

    /// <summary>This node must not acquire the leader lock before this time.</summary>
    public Instant HoldBackUntil { get; private init; }

    /// <summary>The request in flight. No other request is sent until it completes.</summary>
    public StoreRequest Pending { get; private init; }

    /// <summary>How the lock was obtained, or is being obtained.</summary>
    public LockOrigin Origin { get; private init; }

    /// <summary>After a DCS rollback, the time until which this leader may reclaim the lock; otherwise null.</summary>
    public Instant? ReclaimUntil { get; private init; }

    /// <summary>
    /// The deadline of a lease whose renewal was just refused. It is kept because the cause may turn out to be a DCS
    /// rollback.
    /// </summary>
    private Instant? RefusedDeadline { get; init; }

    internal LeadershipState ObtainedBy(LockOrigin origin) => this with { Origin = origin };

    /// <summary>
    /// Handles a DCS rollback while the server may be writable. The existing deadline remains safe, because the other
    /// members wait for a full <c>ttl</c> after they detect the rollback.
    /// </summary>
    internal LeadershipState PrimaryRolledBack(Instant at)
    {
        var deadline = IsUnbroken || Authority is NodeAuthority.Provisional ? Authority.GuardAt : RefusedDeadline;
        return deadline is { } until && at < until ? Reclaims(until).NotKnown(until) : this;
    }

    internal LeadershipState Reclaims(Instant until) => this with { ReclaimUntil = until, RenewAt = default };

    /// <summary>
    /// Moves the next renewal forward when the loop wakes up, so that the leader's other DCS writes closely follow a
    /// renewal. This is skipped while the DCS is unavailable: each failed attempt wakes the loop, and the retry delay
    /// must still apply.
    /// </summary>
    internal LeadershipState Woken(Instant at) =>
        Authority is NodeAuthority.Lease lease && !IsUnanswered && at - lease.Times.SentAt >= RenewalAge
            ? this with
            {
                RenewAt = Instant.Min(RenewAt, at),
            }
            : this;

    /// <summary>Grants provisional authority to a running primary whose lease may still be valid.</summary>
    internal LeadershipState NotKnown(Instant until) => this with { Authority = new NodeAuthority.Provisional(until) };

    /// <summary>Gives a primary without a lease one attempt to obtain one when a pause ends.</summary>
    internal LeadershipState MayTry(Instant at, TimeSpan within) => NotKnown(at + within) with { RenewAt = at };

    /// <summary>Revokes write authority.</summary>
    internal LeadershipState Lost() => WithoutLock() with { RenewAt = default };

    /// <summary>
    /// Grants write authority to the bootstrapping node. No other member can have a copy of its data yet.
    /// </summary>
    internal LeadershipState Bootstraps() => this with { Authority = new NodeAuthority.Bootstrap() };

    internal LeadershipState Asked(StoreRequest request) => this with { Pending = request };

    /// <summary>Applies the result of a request to acquire or renew the leader lock.</summary>
    internal LeadershipState Answered(LeaseAnswered answered)
    {
        var idle = this with { Pending = StoreRequest.None };
        var retryAt = answered.At + ShortPause;
        switch (answered.Answer.Outcome)
        {
            case LeaseOutcome.Held:
                return idle.WithConfirmedLease(answered.Answer, answered.Timing);

            case LeaseOutcome.NotHeld when answered.At < ReclaimUntil:
                return idle with { RenewAt = retryAt, IsUnanswered = false };

            case LeaseOutcome.NotHeld when answered.Answer.IsFree && Authority is NodeAuthority.Consent:
                // The key expired during a DCS outage. The failsafe promises kept all other members from becoming
                // leader, so this node may acquire the lock again.
                return idle with { RenewAt = retryAt, IsUnanswered = false };

            case LeaseOutcome.NotHeld:
                return idle.WithoutLock() with
                {
                    RenewAt = retryAt,
                    IsUnanswered = false,
                    RefusedDeadline = IsUnbroken || Authority is NodeAuthority.Provisional ? Authority.GuardAt : null,
                };

            default:
                // An unknown outcome proves nothing, so the last confirmed lease remains valid.
                return idle with { RenewAt = retryAt, IsUnanswered = true };
        }
    }

    private LeadershipState WithConfirmedLease(LeaseAnswer result, Timing timing)
    {
        // If ttl was lowered after this request was sent, assume the shorter ttl. The next request may move the key
        // to a shorter lease, and its response may be lost.
        var ttl = StoreTiming is { } current && current.Ttl < result.GuaranteedFor ? current.Ttl : result.GuaranteedFor;
        var times = LeaseTimes.From(result.SentAt, ttl);
        return this with
        {
            Authority = new NodeAuthority.Lease(times),
            LeaseId = result.LeaseId,
            RenewAt = result.SentAt + times.RenewEvery(timing.LoopWait, timing.RetryTimeout),
            IsUnanswered = false,
            ReclaimUntil = null,
            RefusedDeadline = null,
        };
    }

    /// <summary>
    /// Revokes write authority before the lock is released, whether or not the release then succeeds.
    /// </summary>
    internal LeadershipState BeingReleased() =>
        WithoutLock() with
        {
            Pending = StoreRequest.Releasing,
            ReclaimUntil = null,
        };

    internal LeadershipState Released(KeyReleased released)
    {
        // After an unconfirmed release, the key may remain until its lease expires. Abstain at least that long, because
        // the reason for the release may still apply.
        var holdBack = released.IsKnown || released.HoldBack > released.Ttl ? released.HoldBack : released.Ttl;
        return this with
        {
            Pending = StoreRequest.None,
            HoldBackUntil = holdBack == TimeSpan.MaxValue ? Instant.Never : released.At + holdBack,

            // After a confirmed release there is no retry delay: an operator may immediately fail over to this node.
            RenewAt = released.IsKnown ? default : RenewAt,
        };
    }

    /// <summary>
    /// Whether the other members have continuously respected this node's authority, through a lease or failsafe
    /// promises.
    /// </summary>
    internal bool IsUnbroken => Authority is NodeAuthority.Lease or NodeAuthority.Consent;

    /// <summary>
    /// Extends write authority after all members have acknowledged a failsafe request. An expired authority is not
    /// revived.
    /// </summary>
    internal LeadershipState Agreed(LeaseTimes times, Instant at) =>
        IsUnbroken && !Authority.HasRunOut(at) && times.LeaseEnd > Authority.Until
            ? this with
            {
                Authority = new NodeAuthority.Consent(times),
            }
            : this;

    /// <summary>
    /// Revokes write authority after fencing, unless the lease was only close to expiry and is still valid.
    /// </summary>
    internal LeadershipState Fenced(bool mayKeepLease, Instant at) =>
        mayKeepLease && Authority is NodeAuthority.Lease && !Authority.HasRunOut(at)
            ? this
            : WithoutLock() with
            {
                ReclaimUntil = null,
            };

    private LeadershipState WithoutLock() =>
        this with
        {
            Authority = new NodeAuthority.None(),
            Origin = LockOrigin.Inherited,
            RefusedDeadline = null,
        };

    /// <summary>
    /// Records new timing settings. If <c>ttl</c> changes, write authority is capped at the length of a new lease.
    /// </summary>
    internal LeadershipState Retimed(Timing timing, Instant at)
    {
        if (StoreTiming?.Ttl == timing.Ttl)
        {
            return this with { StoreTiming = timing };
        }

        return this with
        {
            StoreTiming = timing,
            Authority = Authority.NoLongerThan(LeaseTimes.From(at, timing.Ttl)),
            RenewAt = Authority is NodeAuthority.Lease ? Instant.Min(RenewAt, at) : RenewAt,
        };
    }
}
