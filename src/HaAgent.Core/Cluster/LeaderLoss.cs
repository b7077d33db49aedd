using HaAgent.Core.Model;

namespace HaAgent.Core.Cluster;

/// <summary>Describes how the leader key disappeared.</summary>
/// <param name="ByExpiry">True if the lease expired, false if the leader released the lock, null if unknown.</param>
/// <param name="IsEarly">
/// Whether the lease expired less than <c>ttl</c> after the leader's last visible activity in the DCS.
/// </param>
public sealed record LeaderLoss(Instant At, NodeName Leader, bool? ByExpiry, bool IsEarly)
{
    /// <summary>
    /// A lease counts as expiring early only if it falls short of <c>ttl</c> by more than this tolerance. The tolerance
    /// covers the timer granularity of the DCS, and the fact that the leader's last visible write comes shortly after
    /// its last renewal.
    /// </summary>
    internal static readonly TimeSpan ExpiryTolerance = TimeSpan.FromSeconds(2);
}
