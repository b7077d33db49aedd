using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Dcs;

/// <summary>Describes how the leader key disappeared.</summary>
/// <param name="Cause">The cause that the DCS backend reported.</param>
/// <param name="RevokedLeaseEnd">
/// Until when the leader may rely on a lease that was revoked; null if it was not. Renewals are not visible, so the
/// last one may have been just before the revocation.
/// </param>
public sealed record LeaderLoss(Instant At, NodeName Leader, LockEndCause Cause, Instant? RevokedLeaseEnd);
