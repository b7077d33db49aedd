using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster;

/// <summary>
/// Tracks whether this node may use short timing: <c>ttl</c>, <c>loop_wait</c> and <c>retry_timeout</c> below Patroni's
/// minimums.
/// </summary>
/// <param name="Others">The last sighting of each other member, by name.</param>
/// <param name="SupportedSince">
/// Since when all other members have supported short timing. Null if a member does not support it, or if the DCS became
/// unavailable before short timing was active.
/// </param>
/// <param name="IsActive">Whether this node currently uses short timing.</param>
/// <remarks>
/// Every member seen in the last hour must have declared support in its member key; an unreadable key does not count as
/// support. Patroni silently raises short values to its minimums, so the members would otherwise disagree about the
/// length of a lease. See docs/adr/0012-short-ttls.md.
/// </remarks>
public sealed record ShortTimingState(
    ImmutableSortedDictionary<string, MemberSighting> Others,
    Instant? SupportedSince,
    bool IsActive
)
{
    /// <summary>
    /// How long a member is remembered after its key has disappeared. The member may return, so if it lacks support, it
    /// keeps blocking short timing during that time.
    /// </summary>
    public static readonly TimeSpan MemberRetention = TimeSpan.FromHours(1);

    /// <summary>
    /// The waiting period: how long all members must have supported short timing before the leader switches to short
    /// timing. The unit is the <c>ttl</c> that is in effect before the switch.
    /// </summary>
    public const int WaitingPeriodInTtls = 10;

    public static readonly ShortTimingState Unknown = new(
        ImmutableSortedDictionary.Create<string, MemberSighting>(StringComparer.Ordinal),
        null,
        IsActive: false
    );

    /// <summary>
    /// The first member in name order that does not support short timing; the empty name if all members support it.
    /// </summary>
    public NodeName BlockingMember
    {
        get
        {
            foreach (var (name, sighting) in Others)
            {
                if (!sighting.SupportsShortTiming)
                {
                    return new NodeName(name);
                }
            }

            return NodeName.None;
        }
    }

    /// <summary>
    /// Returns the earliest time at which a leader can switch to short timing; null if not all members are known to
    /// support short timing.
    /// </summary>
    public Instant? GetActivationTime(TimeSpan currentTtl) => SupportedSince + (WaitingPeriodInTtls * currentTtl);

    /// <summary>Returns the state after a new DCS reading.</summary>
    /// <param name="cluster">The snapshot; null while the DCS is unavailable.</param>
    /// <param name="settings">The settings that were in effect before this reading.</param>
    /// <param name="self">This node's name.</param>
    public ShortTimingState Update(ClusterState? cluster, HaSettings settings, NodeName self, Instant now)
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (cluster is null)
        {
            // Keep the timing that is in effect. If short timing is not active yet, restart the waiting period, because
            // support must be observed without interruption.
            return IsActive ? this : this with { SupportedSince = null };
        }

        var next = this with { Others = UpdateSightings(cluster, self, now) };
        var isSupported = next.BlockingMember.IsNone;
        next = next with { SupportedSince = isSupported ? SupportedSince ?? now : null };
        return next with
        {
            IsActive =
                settings.ShortTiming is not null && isSupported && next.ShouldBeActive(cluster, settings, self, now),
        };
    }

    /// <summary>
    /// Decides whether to use short timing, given that all members support it. The leader switches after the waiting
    /// period. A replica switches only after the leader has, so that the replica never assumes a shorter lease than the
    /// leader holds. Without a leader, nothing changes.
    /// </summary>
    private bool ShouldBeActive(ClusterState cluster, HaSettings settings, NodeName self, Instant now) =>
        cluster.LeaderMember switch
        {
            null => IsActive,
            { } leader when leader.Name == self => IsActive || now >= GetActivationTime(settings.Ttl),
            { } leader => leader.ShortTtl <= settings.ShortTiming?.Ttl, // false if the leader has no short ttl
        };

    private ImmutableSortedDictionary<string, MemberSighting> UpdateSightings(
        ClusterState cluster,
        NodeName self,
        Instant now
    )
    {
        var updated = Others.ToBuilder();
        foreach (var (name, sighting) in Others)
        {
            if (now - sighting.LastSeen > MemberRetention)
            {
                updated.Remove(name);
            }
        }

        foreach (var member in cluster.Members)
        {
            if (member.Name != self)
            {
                updated[member.Name.Value] = new MemberSighting(now, member.SupportsShortTiming);
            }
        }

        return updated.ToImmutable();
    }
}

/// <summary>The last observation of a member's key.</summary>
/// <param name="LastSeen">When the key was last present.</param>
/// <param name="SupportsShortTiming">Whether the member supported short timing at that time.</param>
public readonly record struct MemberSighting(Instant LastSeen, bool SupportsShortTiming);
