using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>
/// The distributed configuration store (DCS) of one cluster. HaAgent.Dcs has an implementation for each
/// backend.
/// </summary>
/// <remarks>
/// Timeouts, network errors and rejected writes are returned as values, not thrown.
/// <see cref="OperationCanceledException"/> is thrown only if the caller's token is canceled. Every call completes by
/// its deadline, which is on the monotonic clock. The caller must not run two calls that use the agent's lease
/// concurrently.
/// </remarks>
public interface IDcs : IDcsRecords
{
    /// <summary>
    /// The cached snapshot, which a watch keeps current, or the reason why there is none. Never blocks.
    /// </summary>
    DcsReading Latest { get; }

    /// <summary>
    /// How long leases last in this DCS. The value may change when the backend learns a server's minimum TTL. Never
    /// blocks.
    /// </summary>
    LeaseTerms LeaseTerms { get; }

    /// <summary>Raised on an arbitrary thread after a change that may affect a decision.</summary>
    event Action<DcsChange>? Changed;

    /// <summary>Returns the cached snapshot. If the cache is not ready, waits for it until the deadline.</summary>
    Task<DcsReading> ReadAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>Acquires the leader lock if it is free. A lease is granted first if this agent has none.</summary>
    /// <remarks>
    /// If the response is lost, the leader key is read back before <see cref="LeaseOutcome.Unknown"/> is returned.
    /// </remarks>
    Task<LeaseResult> AcquireAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Writes the leader key with this agent's lease, overwriting any holder. Used only after a bootstrap.
    /// </summary>
    Task<LeaseResult> ForceAcquireAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Renews the lease and confirms that this node still holds the leader lock. If the leader key has this node's name
    /// but another lease, as after a restart of the agent, a compare-and-set attaches the key to the current lease.
    /// </summary>
    /// <param name="mayCreate">
    /// Whether to create the leader key if it is missing. Must be false for a primary that has held a confirmed lease.
    /// </param>
    /// <returns>
    /// <see cref="LeaseOutcome.Held"/> with the guaranteed TTL; <see cref="LeaseOutcome.NotHeld"/> if the DCS proves
    /// that the lock is lost; otherwise <see cref="LeaseOutcome.Unknown"/>.
    /// </returns>
    Task<LeaseResult> RenewAsync(bool mayCreate, Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Reclaims the leader lock after a DCS rollback. If the leader key still has the version
    /// <paramref name="expected"/>, the key is overwritten, whichever member it names. If the DCS no longer knows this
    /// agent's lease, a new lease is granted.
    /// </summary>
    /// <param name="expected">
    /// The expected version of the leader key; <see cref="DcsVersion.Absent"/> if there is no key.
    /// </param>
    Task<LeaseResult> ReclaimAsync(DcsVersion expected, Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Deletes the leader key if it still has this node's name. If the call fails, the key expires with its lease.
    /// </summary>
    /// <remarks>
    /// After <see cref="WriteOutcome.Unknown"/>, the request may still take effect later. It cannot delete a key that
    /// was acquired or renewed after this call.
    /// </remarks>
    Task<WriteOutcome> ReleaseAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Writes this node's member key with the agent's lease. Does nothing if the key already has this value and lease.
    /// </summary>
    Task<WriteOutcome> WriteMemberAsync(string json, Instant deadline, CancellationToken cancellationToken);

    /// <summary>
    /// Renews the lease of this node's member key. Used while this node is not the leader. If the agent has no lease, a
    /// new one is granted.
    /// </summary>
    Task<WriteOutcome> RenewSessionAsync(Instant deadline, CancellationToken cancellationToken);

    /// <summary>Creates a key. Returns <see cref="WriteOutcome.Conflict"/> if the key exists.</summary>
    Task<WriteOutcome> CreateAsync(
        DcsRecord record,
        string value,
        Instant deadline,
        CancellationToken cancellationToken
    );

    /// <summary>Deletes a key. If <paramref name="expected"/> is not null, the key must have that version.</summary>
    Task<WriteOutcome> DeleteAsync(
        DcsRecord record,
        DcsVersion? expected,
        Instant deadline,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Writes or deletes a key if it has the expected version and this agent holds the leader lock. The DCS checks both
    /// conditions atomically, so a delayed request changes nothing after another member has become leader.
    /// </summary>
    /// <param name="value">The new value; null deletes the key.</param>
    /// <returns><see cref="WriteOutcome.Conflict"/> if either condition fails.</returns>
    /// <remarks>
    /// If the response is lost, the key is read back before <see cref="WriteOutcome.Unknown"/> is returned.
    /// </remarks>
    Task<WriteOutcome> WriteIfLeaderAsync(
        DcsRecord record,
        string? value,
        DcsVersion expected,
        Instant deadline,
        CancellationToken cancellationToken
    );

    /// <summary>
    /// Applies new timing settings. After a change of <c>ttl</c>, the next renewal grants a new lease.
    /// </summary>
    void Configure(TimeSpan ttl, TimeSpan loopWait, TimeSpan retryTimeout);

    /// <summary>
    /// Warnings about this DCS, for example about an unsupported version. The list may be empty. The caller logs each
    /// warning once.
    /// </summary>
    IReadOnlyList<string> Notices { get; }
}

/// <summary>The DCS keys of a cluster that are not attached to a lease.</summary>
public enum DcsRecord
{
    Initialize,
    Config,
    Failover,
    Sync,
    History,
    Status,
    RecreatedSlots,
    Failsafe,
    Timelines,
    VoluntaryFailover,
    PoolerPause,
    Operation,

    /// <summary>Only for deleting an orphaned key; see <see cref="ClusterState.OrphanedLeaderVersion"/>.</summary>
    Leader,
}

/// <summary>The kinds of change that <see cref="IDcs.Changed"/> reports.</summary>
[Flags]
public enum DcsChange
{
    None = 0,
    Leader = 1,
    Failover = 2,
    Config = 4,
    Members = 8,
    Status = 16,
    Other = 32,

    /// <summary>The snapshot became available or unavailable.</summary>
    Availability = 64,
}

/// <summary>The outcome of an attempt to acquire or renew the leader lock.</summary>
public enum LeaseOutcome
{
    /// <summary>The DCS confirmed that this node holds the lock.</summary>
    Held,

    /// <summary>
    /// The DCS proved that this node does not hold the lock: the compare-and-set failed, or the lease has expired.
    /// </summary>
    NotHeld,

    /// <summary>
    /// The response was lost or inconclusive. An acquisition counts as failed, and a renewal as unconfirmed.
    /// </summary>
    Unknown,
}

/// <summary>The result of an attempt to acquire or renew the leader lock.</summary>
/// <param name="SentAt">
/// The time just before the request that extended the lease was sent. Set only if the lock is held.
/// </param>
/// <param name="GuaranteedFor">
/// For how long after <see cref="SentAt"/> the DCS guarantees that no other member can acquire the lock.
/// </param>
/// <param name="Detail">A description of the response, for the log.</param>
public sealed record LeaseResult(LeaseOutcome Outcome, Instant SentAt, TimeSpan GuaranteedFor, string Detail)
{
    /// <summary>
    /// The ID of the leader key's lease; none if the lock is not held. The ID is stored with the deadline at which the
    /// lease guard process kills the primary.
    /// </summary>
    public LeaseId LeaseId { get; init; }

    /// <summary>
    /// Whether the lock is free, rather than held by another member. Meaningful only with
    /// <see cref="LeaseOutcome.NotHeld"/>.
    /// </summary>
    public bool IsFree { get; init; }

    public static LeaseResult NotHeld(string detail) => new(LeaseOutcome.NotHeld, default, default, detail);

    public static LeaseResult Unknown(string detail) => new(LeaseOutcome.Unknown, default, default, detail);
}

/// <summary>The outcome of a write to the DCS.</summary>
public enum WriteOutcome
{
    Written,

    /// <summary>
    /// The condition of the write failed: the key does not have the expected version, or this node does not hold the
    /// leader lock.
    /// </summary>
    Conflict,

    /// <summary>The response was lost or inconclusive. The write may or may not have happened.</summary>
    Unknown,

    /// <summary>
    /// The DCS rejected the write: it is out of space, or the agent's user lacks permission for the key.
    /// </summary>
    Denied,
}
