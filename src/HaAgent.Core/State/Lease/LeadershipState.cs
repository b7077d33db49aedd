using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Lease;

/// <summary>
/// Tracks this node's requests for the leader lock and its write authority, which is the permission to accept writes
/// until a deadline.
/// </summary>
/// <remarks>Only the methods in this file grant or revoke write authority.</remarks>
public sealed record LeadershipState
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// When the loop wakes for any reason, it renews the lease early if the last renewal is at least this old.
    /// </summary>
    private static readonly TimeSpan EarlyRenewalAge = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The shortest pause after a confirmed renewal. Most rules wait while a request is pending, so renewals that
    /// follow each other directly would keep the leader from doing anything else.
    /// </summary>
    private static readonly TimeSpan MinRenewalPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The write authority, ignoring pause mode.</summary>
    public WriteAuthority Authority { get; internal init; } = new WriteAuthority.None();

    /// <summary>The DCS ID of the last confirmed lease; none if there was none, or if it expired in a pause.</summary>
    public LeaseId LeaseId { get; internal init; }

    /// <summary>The timing settings of the DCS client; null until the loop has configured the client.</summary>
    public Timing? DcsTiming { get; internal init; }

    /// <summary>The lease terms of the DCS when <see cref="DcsTiming"/> was set.</summary>
    public LeaseTerms DcsTerms { get; internal init; } = LeaseTerms.Exact;

    /// <summary>When the next renewal is due; zero means immediately.</summary>
    public Instant RenewAt { get; internal init; }

    /// <summary>Whether the outcome of the last renewal is unknown.</summary>
    public bool IsRenewalUnconfirmed { get; internal init; }

    /// <summary>This node must not acquire the leader lock before this time.</summary>
    public Instant AbstainUntil { get; internal init; }

    /// <summary>The request in flight. No other request is sent until it completes.</summary>
    public DcsRequest PendingDcsRequest { get; internal init; }

    /// <summary>When this node last acquired the lock; zero if it never has. Renewals do not count.</summary>
    public Instant AcquiredAt { get; internal init; }

    /// <summary>How the lock was obtained, or is being obtained.</summary>
    public LockOrigin Origin { get; internal init; }

    /// <summary>When this node became the leader by an early takeover; null if it leads by other means.</summary>
    public Instant? TookOverAt { get; private init; }

    /// <summary>
    /// After a DCS rollback, the time until which this node may reclaim the lock that it held; otherwise null.
    /// </summary>
    public Instant? ReclaimUntil { get; internal init; }

    /// <summary>
    /// The lease guard's deadline at the time when the DCS refused a renewal. The refusal may turn out to come from a
    /// DCS rollback (a restored or wiped DCS). In that case, the lock can be reclaimed until this deadline.
    /// </summary>
    private Instant? GuardDeadlineAtRefusal { get; init; }

    /// <summary>Whether the last confirmed request for the lease took so long that none should be sent early.</summary>
    private bool SkipsEarlyRenewal { get; init; }

    internal LeadershipState WithOrigin(LockOrigin origin) => this with { Origin = origin };

    internal LeadershipState WithTakeoverTime(Instant? at) => this with { TookOverAt = at };

    /// <summary>
    /// Handles a DCS rollback that is detected while the server may be writable. This node may reclaim the lock until
    /// its existing lease guard deadline, if that deadline has not passed. The deadline remains safe, because the other
    /// members wait for a full <c>ttl</c> after they detect the rollback.
    /// </summary>
    internal LeadershipState WithDcsRollback(Instant at)
    {
        var deadline =
            HasConfirmedAuthority || Authority is WriteAuthority.Provisional
                ? Authority.GuardAt
                : GuardDeadlineAtRefusal;
        return deadline is { } until && at < until ? WithReclaimDeadline(until).WithProvisionalAuthority(until) : this;
    }

    internal LeadershipState WithReclaimDeadline(Instant until) =>
        this with
        {
            ReclaimUntil = until,
            RenewAt = default,
        };

    /// <summary>
    /// Makes the next renewal due now if the last one is at least <see cref="EarlyRenewalAge"/> old. Called at each
    /// tick and after each change, so that the leader's other DCS writes closely follow a renewal.
    /// </summary>
    /// <remarks>
    /// There is no early renewal after an unconfirmed renewal. Each failed attempt wakes the loop, so an early renewal
    /// would bypass the retry delay.
    /// </remarks>
    internal LeadershipState WithEarlyRenewal(Instant at)
    {
        if (IsRenewalUnconfirmed || SkipsEarlyRenewal || Authority is not WriteAuthority.Lease lease)
        {
            return this;
        }

        return at - lease.Times.SentAt >= EarlyRenewalAge ? this with { RenewAt = Instant.Min(RenewAt, at) } : this;
    }

    /// <summary>
    /// Grants provisional authority to a server that may be primary, although its lease is not confirmed.
    /// </summary>
    internal LeadershipState WithProvisionalAuthority(Instant until) =>
        this with
        {
            Authority = new WriteAuthority.Provisional(until),
        };

    /// <summary>
    /// Handles the end of a pause for a primary whose lease is missing or about to expire. The node gets provisional
    /// authority for one attempt to obtain a lease.
    /// </summary>
    /// <remarks>
    /// A lease that still keeps the other members out limits the attempt. If the lease has expired during the pause,
    /// the primary already runs without one, and the attempt gets the whole timeout.
    /// </remarks>
    internal LeadershipState WithPauseEnded(Instant at, TimeSpan timeout)
    {
        var renewing = this with { RenewAt = at };
        return Authority is WriteAuthority.Lease && !Authority.HasExpired(at)
            ? renewing.WithProvisionalAuthority(Instant.Min(at + timeout, Authority.GuardAt))
            : renewing.WithProvisionalAuthority(at + timeout) with
            {
                LeaseId = LeaseId.None,
            };
    }

    /// <summary>Revokes write authority.</summary>
    internal LeadershipState WithoutAuthority() => WithoutLock() with { RenewAt = default };

    /// <summary>
    /// Grants write authority to the bootstrapping node. No other member can have a copy of the new cluster's data yet.
    /// </summary>
    internal LeadershipState WithBootstrapAuthority() => this with { Authority = new WriteAuthority.Bootstrap() };

    internal LeadershipState WithPendingRequest(DcsRequest request) => this with { PendingDcsRequest = request };

    /// <summary>Applies the result of a request to acquire or renew the leader lock.</summary>
    internal LeadershipState WithLeaseResult(LeaseRequestCompleted completed)
    {
        var withoutRequest = this with { PendingDcsRequest = DcsRequest.None };
        var retryAt = completed.At + RetryDelay;

        // These two kinds of authority do not rest on the expired lease, and keep their deadlines. Failsafe promises
        // have kept all other members from becoming leader. Provisional authority allows one attempt to acquire the
        // lock after a pause or an agent restart.
        var mayAcquireAgain = Authority is WriteAuthority.FailsafePromises or WriteAuthority.Provisional;
        switch (completed.Result.Outcome)
        {
            case LeaseOutcome.Held:
                return withoutRequest.WithConfirmedLease(completed.Result, completed.Timing, completed.At) with
                {
                    AcquiredAt = completed.Request == DcsRequest.Acquiring ? completed.At : AcquiredAt,
                };

            case LeaseOutcome.NotHeld when completed.At < ReclaimUntil:
                return withoutRequest with { RenewAt = retryAt, IsRenewalUnconfirmed = false };

            case LeaseOutcome.NotHeld when completed.Result.IsFree && mayAcquireAgain:
                return withoutRequest with { RenewAt = retryAt, IsRenewalUnconfirmed = false };

            case LeaseOutcome.NotHeld:
                return withoutRequest.WithoutLock() with
                {
                    RenewAt = retryAt,
                    IsRenewalUnconfirmed = false,
                    GuardDeadlineAtRefusal =
                        HasConfirmedAuthority || Authority is WriteAuthority.Provisional ? Authority.GuardAt : null,
                };

            default:
                // An unknown outcome proves nothing, so the last confirmed lease remains valid.
                return withoutRequest with { RenewAt = GetRetryTime(completed), IsRenewalUnconfirmed = true };
        }
    }

    /// <summary>Returns when to repeat a request whose outcome is unknown.</summary>
    /// <remarks>
    /// With a short <c>ttl</c>, little time remains after a request has timed out. The retry delay therefore counts
    /// from when the renewal was due, not from when it failed. After the lease has expired, it counts from the failure.
    /// Otherwise the agent of a paused leader, which is not fenced, would do nothing but retry, and could not exit.
    /// </remarks>
    private Instant GetRetryTime(LeaseRequestCompleted completed) =>
        Authority is WriteAuthority.Lease && !Authority.HasExpired(completed.At) && completed.Timing.IsTtlShort
            ? Instant.Max(completed.At, RenewAt + RetryDelay)
            : completed.At + RetryDelay;

    private LeadershipState WithConfirmedLease(LeaseResult result, Timing settings, Instant at)
    {
        // If ttl was lowered after this request was sent, assume the shorter ttl. The next request may move the leader
        // key to a shorter lease, and the response to that request may be lost.
        var guarantee = LimitToNextLease(result.GuaranteedFor);
        var times = LeaseTimes.From(result.SentAt, guarantee);
        var timing = LeaseTimes.FitTiming(settings, DcsTerms);
        var mustShortenLease = guarantee < result.GuaranteedFor;
        var dueAt = result.SentAt + times.GetRenewalInterval(timing.LoopWait, timing.RetryTimeout);
        return this with
        {
            Authority = new WriteAuthority.Lease(times),
            LeaseId = result.LeaseId,
            RenewAt = Instant.Max(dueAt, at + MinRenewalPause),
            SkipsEarlyRenewal = at - result.SentAt > EarlyRenewalAge / 2 && !mustShortenLease,
            IsRenewalUnconfirmed = false,
            ReclaimUntil = null,
            GuardDeadlineAtRefusal = null,
        };
    }

    /// <summary>
    /// Returns the given duration, but at most the guarantee of a lease that the DCS client would request now.
    /// </summary>
    internal TimeSpan LimitToNextLease(TimeSpan duration)
    {
        if (DcsTiming is not { } timing)
        {
            return duration;
        }

        var guarantee = DcsTerms.GetGuarantee(timing.Ttl);
        return guarantee < duration ? guarantee : duration;
    }

    /// <summary>
    /// Revokes write authority before the lock is released, whether or not the release then succeeds.
    /// </summary>
    internal LeadershipState WithReleaseStarted() =>
        WithoutLock() with
        {
            PendingDcsRequest = DcsRequest.Releasing,
            ReclaimUntil = null,
        };

    internal LeadershipState WithReleaseEnded(LockReleased released)
    {
        // After an unconfirmed release, the leader key may remain until its lease expires. Abstain from elections for
        // at least that long, because the reason for the release may still apply.
        var abstainFor =
            released.IsConfirmed || released.AbstainFor > released.LeaseExpiry
                ? released.AbstainFor
                : released.LeaseExpiry;
        return this with
        {
            PendingDcsRequest = DcsRequest.None,
            AbstainUntil = abstainFor == TimeSpan.MaxValue ? Instant.Never : released.At + abstainFor,

            // After a confirmed release there is no retry delay: an operator may immediately fail over to this node.
            RenewAt = released.IsConfirmed ? default : RenewAt,
        };
    }

    /// <summary>
    /// Ends the abstention because another member leads. The abstention only gives the other members a chance to take
    /// over, and must not delay the election if the new leader fails too. An exiting agent keeps abstaining.
    /// </summary>
    internal LeadershipState WithSuccessor() =>
        AbstainUntil == Instant.Never ? this : this with { AbstainUntil = default };

    /// <summary>
    /// Whether the write authority comes from a confirmed lease or from failsafe promises. No other member can become
    /// leader while such an authority is valid. This property does not check whether the authority has expired.
    /// </summary>
    internal bool HasConfirmedAuthority => Authority is WriteAuthority.Lease or WriteAuthority.FailsafePromises;

    /// <summary>
    /// Extends write authority after all members have acknowledged a failsafe request. An expired authority is not
    /// revived.
    /// </summary>
    /// <remarks>
    /// A promise that is much shorter than the lease, such as Patroni's, postpones fencing although it ends earlier.
    /// </remarks>
    internal LeadershipState WithFailsafeAuthority(LeaseTimes times, Instant at) =>
        HasConfirmedAuthority && !Authority.HasExpired(at) && times.FenceAt > Authority.FenceAt
            ? this with
            {
                Authority = new WriteAuthority.FailsafePromises(times),
            }
            : this;

    /// <summary>
    /// Revokes write authority after fencing, unless the lease is still valid and <paramref name="mayKeepLease"/> is
    /// true.
    /// </summary>
    /// <param name="mayKeepLease">Whether the server was fenced only because the lease was about to expire.</param>
    internal LeadershipState WithFenceEnded(bool mayKeepLease, Instant at) =>
        mayKeepLease && Authority is WriteAuthority.Lease && !Authority.HasExpired(at)
            ? this
            : WithoutLock() with
            {
                ReclaimUntil = null,
            };

    private LeadershipState WithoutLock() =>
        this with
        {
            Authority = new WriteAuthority.None(),
            Origin = LockOrigin.Inherited,
            GuardDeadlineAtRefusal = null,
        };

    /// <summary>
    /// Records new timing settings. If <c>ttl</c> or the terms change, write authority is limited to what a new lease
    /// would grant from now.
    /// </summary>
    internal LeadershipState WithTiming(Timing timing, LeaseTerms terms, Instant at)
    {
        if (DcsTiming?.Ttl == timing.Ttl && DcsTerms == terms)
        {
            return this with { DcsTiming = timing };
        }

        return this with
        {
            DcsTiming = timing,
            DcsTerms = terms,
            Authority = Authority.LimitTo(LeaseTimes.From(at, terms.GetGuarantee(timing.Ttl))),
            RenewAt = Authority is WriteAuthority.Lease ? Instant.Min(RenewAt, at) : RenewAt,
        };
    }
}
