using System.Collections.Immutable;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster;

/// <summary>
/// Tracks whether this node may use short timing: <c>ttl</c>, <c>loop_wait</c> and <c>retry_timeout</c> below Patroni's
/// minimums.
/// </summary>
/// <param name="Others">The last sighting of each other member, by name.</param>
/// <param name="SoundSince">
/// Since when all other members have supported short timing; null if one does not, or if the DCS was unavailable.
/// </param>
/// <param name="InForce">Whether this node currently uses short timing.</param>
/// <remarks>
/// Every member seen in the last hour must have declared its support; an unreadable record declares nothing. Patroni
/// silently raises short values to its minimums, so the members would otherwise disagree about the length of a lease.
/// See docs/adr/0012-short-ttls.md.
/// </remarks>
public sealed record ShortTimes(
    ImmutableSortedDictionary<string, MemberSighting> Others,
    Instant? SoundSince,
    bool InForce
)
{
    /// <summary>How long a member is remembered after its key has disappeared, because it may return.</summary>
    public static readonly TimeSpan Remembered = TimeSpan.FromHours(1);

    /// <summary>
    /// The leader switches to short timing after all members have supported it for this many times the longer
    /// <c>ttl</c>.
    /// </summary>
    public const int SoundForTtls = 10;

    public static readonly ShortTimes Unknown = new(
        ImmutableSortedDictionary.Create<string, MemberSighting>(StringComparer.Ordinal),
        null,
        InForce: false
    );

    /// <summary>
    /// The first member, by name, that does not support short timing; the empty name if all members do.
    /// </summary>
    public NodeName Hindrance
    {
        get
        {
            foreach (var (name, sighting) in Others)
            {
                if (!sighting.CanKeep)
                {
                    return new NodeName(name);
                }
            }

            return NodeName.Nobody;
        }
    }

    /// <summary>
    /// Returns when a leader may switch to short timing; null if not all members are known to support it.
    /// </summary>
    public Instant? LoweredAt(TimeSpan longerTtl) => SoundSince + (SoundForTtls * longerTtl);

    /// <summary>Returns the state after a new DCS reading.</summary>
    /// <param name="cluster">The snapshot; null while the DCS is unavailable.</param>
    /// <param name="settings">The settings that were in effect before this reading.</param>
    /// <param name="self">This node's name.</param>
    public ShortTimes After(ClusterState? cluster, HaSettings settings, NodeName self, Instant now)
    {
        ArgumentNullException.ThrowIfNull(settings);
        if (cluster is null)
        {
            // Keep the timing that is in effect. A waiting period restarts, because support must be observed
            // throughout.
            return InForce ? this : this with { SoundSince = null };
        }

        var seen = this with { Others = Seen(cluster, self, now) };
        var sound = seen.Hindrance.IsNobody;
        seen = seen with { SoundSince = sound ? SoundSince ?? now : null };
        return seen with
        {
            InForce = settings.Short is not null && sound && seen.MayBeUsed(cluster, settings, self, now),
        };
    }

    /// <summary>
    /// Decides whether to use short timing, given that all members support it. The leader switches after the waiting
    /// period. A replica follows the leader, so that it never assumes a shorter lease than the leader has. Without a
    /// leader, nothing changes.
    /// </summary>
    private bool MayBeUsed(ClusterState cluster, HaSettings settings, NodeName self, Instant now) =>
        cluster.LeaderMember switch
        {
            null => InForce,
            { } leader when leader.Name == self => InForce || now >= LoweredAt(settings.Ttl),
            { } leader => leader.ShortTtl <= settings.Short?.Ttl, // false if the leader has no short ttl
        };

    private ImmutableSortedDictionary<string, MemberSighting> Seen(ClusterState cluster, NodeName self, Instant now)
    {
        var updated = Others.ToBuilder();
        foreach (var (name, sighting) in Others)
        {
            if (now - sighting.LastSeen > Remembered)
            {
                updated.Remove(name);
            }
        }

        foreach (var member in cluster.Members)
        {
            if (member.Name != self)
            {
                updated[member.Name.Value] = new MemberSighting(now, member.CanKeepShortTimes);
            }
        }

        return updated.ToImmutable();
    }
}

/// <summary>The last observation of a member's key.</summary>
/// <param name="LastSeen">When the key was last present.</param>
/// <param name="CanKeep">Whether the member supported short timing at that time.</param>
public readonly record struct MemberSighting(Instant LastSeen, bool CanKeep);
