using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>Why a leader key disappeared.</summary>
public enum LockEndCause
{
    /// <summary>The backend cannot distinguish the other two causes.</summary>
    Unknown,

    /// <summary>The key was deleted, normally by its holder.</summary>
    Released,

    /// <summary>The key's lease ended: it expired, was revoked, or was lost with the data of the DCS.</summary>
    Expired,
}

/// <summary>The DCS backend's report on the last leader key that it saw, while no leader key exists.</summary>
/// <param name="Key">The leader key as it was last seen.</param>
/// <param name="Cause">The most likely cause. It does not change until another leader key has disappeared.</param>
/// <param name="IsLeaseAlive">
/// Whether the key's lease is known to exist in this snapshot. Only that proves that the key did not expire, so a
/// decision on which safety depends must test this property.
/// </param>
public sealed record VanishedLock(LeaderKey Key, LockEndCause Cause, bool IsLeaseAlive);

/// <summary>What the DCS has reported about the lease of another member.</summary>
/// <param name="EarliestExpiry">When the lease expires if it is not renewed again, on the local clock.</param>
/// <param name="Ttl">The granted TTL. A leader that is cut off keeps it even if the setting is lowered.</param>
public sealed record ObservedLease(LeaseId Id, Instant EarliestExpiry, TimeSpan Ttl);
