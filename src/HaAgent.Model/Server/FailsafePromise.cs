using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>
/// A failsafe promise: this node will not become leader before <see cref="Until"/>. The promise lets a leader that
/// cannot reach the DCS stay primary.
/// </summary>
/// <param name="To">The leader that requested the promise. The promise also protects any later leader.</param>
/// <param name="GivenAt">When the promise was given, which is after the request arrived.</param>
public sealed record FailsafePromise(NodeName To, Instant GivenAt, Instant Until)
{
    /// <summary>
    /// Whether a DCS snapshot taken after the promise was given has shown the leader as a running primary. Until then,
    /// a member key that shows a stopped server may be older than the promise, and must not end it.
    /// </summary>
    public bool HasSeenPrimary { get; init; }

    /// <summary>
    /// Merges this promise with an earlier one. The later expiry applies, so a promise is never shortened.
    /// </summary>
    internal FailsafePromise MergeWith(FailsafePromise? earlier) =>
        earlier is null ? this : this with { Until = Instant.Max(Until, earlier.Until) };
}
