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
    /// A lease that expires at most this early counts as on time. The tolerance covers the granularity of the DCS and
    /// the housekeeping writes that follow a renewal.
    /// </summary>
    internal static readonly TimeSpan ExpiryTolerance = TimeSpan.FromSeconds(2);
}
