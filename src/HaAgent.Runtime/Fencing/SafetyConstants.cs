using HaAgent.Core.State.Dcs;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Values;

namespace HaAgent.Runtime.Fencing;

/// <summary>
/// The constants that the proof in docs/safety.md depends on, as input for <see cref="SafetyProof"/>.
/// </summary>
/// <remarks>
/// The values of the <c>required</c> properties are defined outside HaAgent.Core, so the host process supplies them.
/// </remarks>
public sealed record SafetyConstants
{
    /// <summary>Computes the lease deadlines from the send time of a renewal and the guaranteed TTL.</summary>
    public Func<Instant, TimeSpan, LeaseTimes> ComputeLeaseTimes { get; init; } = LeaseTimes.From;

    /// <summary>
    /// The time reserved for a fast shutdown of a primary whose lease could not be verified after an agent restart.
    /// </summary>
    public TimeSpan ProvisionalMargin { get; init; } = WriteAuthority.Provisional.Margin;

    /// <summary>A fast shutdown is attempted only if more than this time remains.</summary>
    public TimeSpan MinFastShutdownTime { get; init; } = LeaseTimes.MinFastShutdownTime;

    /// <summary>The minimum time that an immediate shutdown gets before SIGKILL.</summary>
    public TimeSpan ImmediateShutdownGrace { get; init; } = FenceEscalation.ImmediateShutdownGrace;

    /// <summary>The interval between two rounds of SIGKILL.</summary>
    public TimeSpan KillInterval { get; init; } = FenceEscalation.KillInterval;

    /// <summary>
    /// A lease counts as expiring early only if it falls short of <c>ttl</c> by more than this tolerance.
    /// </summary>
    public TimeSpan ExpiryTolerance { get; init; } = LeaderLoss.ExpiryTolerance;

    /// <summary>
    /// The assumed upper bound on the time from the decision to kill the server until all of its processes have been
    /// sent SIGKILL.
    /// </summary>
    public required TimeSpan MaxKillLatency { get; init; }

    /// <summary>
    /// The lease guard (the separate process that stops PostgreSQL at a deadline) divides its margin by this number to
    /// get its timeout for an immediate shutdown. The margin is the time from the guard's deadline to the end of the
    /// lease.
    /// </summary>
    public required int GuardShutdownDivisor { get; init; }

    /// <summary>The smallest margin that the guard assumes between its deadline and the end of the lease.</summary>
    public required TimeSpan GuardMinMargin { get; init; }

    /// <summary>The assumed upper bound on how late a timer fires.</summary>
    public required TimeSpan MaxTimerDelay { get; init; }
}
