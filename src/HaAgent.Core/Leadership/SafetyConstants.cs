using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Leadership;

/// <summary>
/// The constants that the proof in docs/safety.md depends on, as input for <see cref="SafetyProof"/>.
/// </summary>
/// <remarks>The required properties are defined outside the core, so the host process supplies them.</remarks>
public sealed record SafetyConstants
{
    /// <summary>Computes the lease deadlines from the send time of a renewal and the guaranteed TTL.</summary>
    public Func<Instant, TimeSpan, LeaseTimes> Times { get; init; } = LeaseTimes.From;

    /// <summary>The time reserved for a fast shutdown before provisional authority expires.</summary>
    public TimeSpan AdoptionMargin { get; init; } = NodeAuthority.Provisional.Margin;

    /// <summary>A fast shutdown is attempted only if more than this time remains.</summary>
    public TimeSpan ShortestOrderlyStop { get; init; } = FenceLadder.ShortestOrderly;

    /// <summary>The minimum time that an immediate shutdown gets before SIGKILL.</summary>
    public TimeSpan LastChance { get; init; } = FenceLadder.LastChance;

    /// <summary>The interval between two rounds of SIGKILL.</summary>
    public TimeSpan BetweenKills { get; init; } = FenceLadder.BetweenKills;

    /// <summary>A lease that expires at most this early counts as on time.</summary>
    public TimeSpan ExpirySlack { get; init; } = LeaderLoss.ExpirySlack;

    /// <summary>The longest time from the decision to kill until every server process has been sent SIGKILL.</summary>
    public required TimeSpan LongestBeforeKill { get; init; }

    /// <summary>The guard divides its margin by this number to get the timeout of an immediate shutdown.</summary>
    public required int GuardOrderlyShare { get; init; }

    /// <summary>The smallest margin that the guard assumes between its deadline and the end of the lease.</summary>
    public required TimeSpan GuardSmallestMargin { get; init; }

    /// <summary>The longest delay of a timer after the host resumes from suspension.</summary>
    public required TimeSpan LatestAlarm { get; init; }
}
