using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Leadership;

/// <summary>The right of this node to be the writable primary, and what is under way to keep it.</summary>
/// <remarks>Nothing outside of this file gives that right, or takes it away.</remarks>
public sealed record LeadershipState
{
    private static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(500);

    /// <summary>A confirmed renewal older than this is made anew by a loop that is awake anyhow.</summary>
    private static readonly TimeSpan RenewalAge = TimeSpan.FromSeconds(1);

    /// <summary>Without regard to pause.</summary>
    public NodeAuthority Authority { get; private init; } = new NodeAuthority.None();

    /// <summary>The store's id of the lease behind <see cref="Authority"/>; 0 without one.</summary>
    public long LeaseId { get; private init; }

    /// <summary>The times that the store's client works with; null: it was told none by this loop yet.</summary>
    public Timing? StoreTiming { get; private init; }

    /// <summary>When the next renewal is to be sent; zero: at once.</summary>
    public Instant RenewAt { get; private init; }

    /// <summary>The last renewal was not confirmed.</summary>
    public bool IsUnanswered { get; private init; }

    /// <summary>This node gave the key away (or never had it) and must not take it again before then.</summary>
    public Instant HoldBackUntil { get; private init; }

    /// <summary>A request about the leader key is under way; no second one is sent meanwhile.</summary>
    public StoreRequest Pending { get; private init; }

    /// <summary>How the lock was obtained, or is being obtained.</summary>
    public LockOrigin Origin { get; private init; }

    /// <summary>The DCS went back under this leader, which may reclaim the lock until then; otherwise null.</summary>
    public Instant? ReclaimUntil { get; private init; }

    /// <summary>
    /// The deadline of a lease whose renewal was just refused. The cause may yet prove to be a rollback.
    /// </summary>
    private Instant? RefusedDeadline { get; init; }

    internal LeadershipState ObtainedBy(LockOrigin origin) => this with { Origin = origin };

    /// <summary>
    /// The DCS went back while the server may be writable. The deadline stays as it is: the other members wait for a
    /// full <c>ttl</c> after they notice the rollback.
    /// </summary>
    internal LeadershipState PrimaryRolledBack(Instant at)
    {
        var deadline = IsUnbroken || Authority is NodeAuthority.Provisional ? Authority.GuardAt : RefusedDeadline;
        return deadline is { } until && at < until ? Reclaims(until).NotKnown(until) : this;
    }

    internal LeadershipState Reclaims(Instant until) => this with { ReclaimUntil = until, RenewAt = default };

    /// <summary>
    /// The loop is awake: a leader renews now rather than at its next tick, so that signs of life stay close to renewals. Not while
    /// the store does not answer: the end of each try wakes the loop, and the next must wait for its pause.
    /// </summary>
    internal LeadershipState Woken(Instant at) =>
        Authority is NodeAuthority.Lease lease && !IsUnanswered && at - lease.Times.SentAt >= RenewalAge
            ? this with
            {
                RenewAt = Instant.Min(RenewAt, at),
            }
            : this;

    /// <summary>A primary was found whose lease is not known: it may be one that still holds.</summary>
    internal LeadershipState NotKnown(Instant until) => this with { Authority = new NodeAuthority.Provisional(until) };

    /// <summary>A primary without a lease is not wrong yet when a pause ends: it gets one try to have one.</summary>
    internal LeadershipState MayTry(Instant at, TimeSpan within) => NotKnown(at + within) with { RenewAt = at };

    /// <summary>Nothing that this server was promised counts any more.</summary>
    internal LeadershipState Lost() => WithoutLock() with { RenewAt = default };

    /// <summary>This node was the first to claim that it creates the cluster: nobody else has a copy of it.</summary>
    internal LeadershipState Bootstraps() => this with { Authority = new NodeAuthority.Bootstrap() };

    internal LeadershipState Asked(StoreRequest request) => this with { Pending = request };

    /// <summary>The answer to a renewal, an acquisition or the first request after a bootstrap.</summary>
    internal LeadershipState Answered(LeaseAnswered answered)
    {
        var heard = this with { Pending = StoreRequest.None };
        switch (answered.Answer.Outcome)
        {
            case LeaseOutcome.Held:
                // Asked before the ttl was lowered: the next request may put the key on the shorter lease, and its answer be lost.
                var answer = answered.Answer;
                var length =
                    StoreTiming is { } told && told.Ttl < answer.GuaranteedFor ? told.Ttl : answer.GuaranteedFor;
                var times = LeaseTimes.From(answer.SentAt, length);
                return heard with
                {
                    Authority = new NodeAuthority.Lease(times),
                    LeaseId = answer.LeaseId,
                    RenewAt = answer.SentAt + times.RenewEvery(answered.Timing.LoopWait, answered.Timing.RetryTimeout),
                    IsUnanswered = false,
                    ReclaimUntil = null,
                    RefusedDeadline = null,
                };
            case LeaseOutcome.NotHeld when answered.At < ReclaimUntil:
                return heard with { RenewAt = answered.At + ShortPause, IsUnanswered = false };

            case LeaseOutcome.NotHeld when answered.Answer.IsFree && Authority is NodeAuthority.Consent:
                // The key ended in an outage. Nobody else can have led since: it may be taken again.
                return heard with { RenewAt = answered.At + ShortPause, IsUnanswered = false };

            case LeaseOutcome.NotHeld:
                // A primary whose renewal was refused has no right left; one that only tried to acquire never had one.
                return heard.WithoutLock() with
                {
                    RenewAt = answered.At + ShortPause,
                    IsUnanswered = false,
                    RefusedDeadline = IsUnbroken || Authority is NodeAuthority.Provisional ? Authority.GuardAt : null,
                };

            default:
                // Nothing is proven: what was confirmed before still counts (S6). Ask again soon, but not in a storm.
                return heard with { RenewAt = answered.At + ShortPause, IsUnanswered = true };
        }
    }

    /// <summary>The key is about to be given away. What is being given away is not relied on any more, whatever becomes of the request.</summary>
    internal LeadershipState BeingReleased() =>
        WithoutLock() with
        {
            Pending = StoreRequest.Releasing,
            ReclaimUntil = null,
        };

    internal LeadershipState Released(KeyReleased released)
    {
        // Given up without an answer, the key ends with a lease that nobody prolongs any more. This node does not take it back before: why it
        // was released may still hold.
        var holdBack = released.IsKnown || released.HoldBack > released.Ttl ? released.HoldBack : released.Ttl;
        return this with
        {
            Pending = StoreRequest.None,
            HoldBackUntil = holdBack == TimeSpan.MaxValue ? Instant.Never : released.At + holdBack,
            RenewAt = released.IsKnown ? default : RenewAt, // nothing is left to renew: an operator may name this node again at once
        };
    }

    /// <summary>The present right is one that others respect without a break: by a lease, or by the members' word.</summary>
    internal bool IsUnbroken => Authority is NodeAuthority.Lease or NodeAuthority.Consent;

    /// <summary>The members have agreed. That prolongs a right which still holds; one that has ended does not come back.</summary>
    internal LeadershipState Agreed(LeaseTimes times, Instant at) =>
        IsUnbroken && !Authority.HasRunOut(at) && times.LeaseEnd > Authority.Until
            ? this with
            {
                Authority = new NodeAuthority.Consent(times),
            }
            : this;

    /// <summary>After a fence: a lease that merely ran short may have been renewed meanwhile, and serves what comes after.</summary>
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

    /// <summary>What is relied on ends no later than a lease that is asked for from now on.</summary>
    internal LeadershipState Retimed(Timing timing, Instant at) =>
        StoreTiming?.Ttl == timing.Ttl
            ? this with
            {
                StoreTiming = timing,
            }
            : this with
            {
                StoreTiming = timing,
                Authority = Authority.NoLongerThan(LeaseTimes.From(at, timing.Ttl)),
                RenewAt = Authority is NodeAuthority.Lease ? Instant.Min(RenewAt, at) : RenewAt,
            };
}
