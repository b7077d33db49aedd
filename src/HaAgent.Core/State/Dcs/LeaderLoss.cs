using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Dcs;

/// <summary>Describes how the leader key disappeared.</summary>
/// <param name="Cause">The cause that the DCS backend reported.</param>
/// <param name="ExpiredEarly">
/// Whether the lease ended sooner after the leader's last visible activity than the DCS lets a lease expire. Always
/// false if this node was the leader.
/// </param>
public sealed record LeaderLoss(Instant At, NodeName Leader, LockEndCause Cause, bool ExpiredEarly)
{
    /// <summary>
    /// An expiry counts as early only if it is early by more than this tolerance. The tolerance allows for the timer
    /// granularity of the DCS, and for the short delay between the leader's last renewal and its last visible write.
    /// </summary>
    internal static readonly TimeSpan ExpiryTolerance = TimeSpan.FromSeconds(2);
}
