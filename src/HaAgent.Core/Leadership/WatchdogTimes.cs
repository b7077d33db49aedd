namespace HaAgent.Core.Leadership;

/// <summary>
/// Computes the timeout of a watchdog device, so that the device resets the host before the lease expires.
/// </summary>
/// <remarks>
/// The device counts from its last keepalive, but the lease counts from its last renewal. The timeout is therefore
/// derived from the remaining lease time at each keepalive.
/// <para>
/// When the process that has the device open is killed, the kernel sends one more keepalive with the last timeout.
/// Keepalives are frequent and their timeouts decrease, so that extra keepalive delays the reset by at most
/// <see cref="KeepaliveInterval"/>. The proof is in docs/safety.md.
/// </para>
/// </remarks>
public static class WatchdogTimes
{
    public static readonly TimeSpan KeepaliveInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// The device times out at least this long before the lease expires. This is twice the keepalive interval.
    /// </summary>
    private static readonly TimeSpan Reserve = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The shortest timeout for which the requested margin is kept. If keeping the margin would need a shorter timeout,
    /// only <see cref="Reserve"/> is kept. An agent that cannot renew its lease then has time to shut PostgreSQL down
    /// before the reset.
    /// </summary>
    private static readonly TimeSpan MinPreferredTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the timeout for the next keepalive.</summary>
    /// <param name="remaining">The time until the lease expires.</param>
    /// <param name="margin">
    /// The time between the reset and the end of the lease while renewals succeed. A running agent that cannot renew
    /// uses this time to shut PostgreSQL down.
    /// </param>
    /// <returns>
    /// The timeout in seconds. Below 1, it is too late for a keepalive, and the previous timeout stays in effect.
    /// </returns>
    public static int GetTimeoutSeconds(TimeSpan remaining, TimeSpan margin)
    {
        var (preferred, longest) = (remaining - margin, remaining - Reserve);
        return (int)
            Math.Floor((preferred < MinPreferredTimeout || preferred > longest ? longest : preferred).TotalSeconds);
    }

    /// <summary>
    /// Returns whether the timeout resets the host at least <see cref="Reserve"/> before the lease expires. Used for
    /// devices that support only certain timeout values.
    /// </summary>
    public static bool IsSafeTimeout(int seconds, TimeSpan remaining) =>
        TimeSpan.FromSeconds(seconds) <= remaining - Reserve;
}
