using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.Dcs;

/// <summary>Describes how the leader key disappeared.</summary>
/// <param name="Cause">The cause that the DCS backend reported.</param>
/// <param name="ExpiredEarly">Whether the lease of another member ended before it could have expired.</param>
public sealed record LeaderLoss(Instant At, NodeName Leader, LockEndCause Cause, bool ExpiredEarly);
