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
    /// Whether a DCS snapshot taken after the promise was given has shown a leader key. Only then does a later release
    /// of the leader lock end the promise early.
    /// </summary>
    public bool HasSeenLeaderKey { get; init; }

    /// <summary>
    /// Merges this promise with an earlier one. The later expiry applies, so a promise is never shortened.
    /// </summary>
    internal FailsafePromise MergeWith(FailsafePromise? earlier) =>
        earlier is null ? this : this with { Until = Instant.Max(Until, earlier.Until) };
}
