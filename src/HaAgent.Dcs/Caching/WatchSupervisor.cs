using HaAgent.Model.Values;

namespace HaAgent.Dcs.Caching;

/// <summary>Restarts a watch that has thrown an exception, so that a bug in the watch does not end the agent.</summary>
/// <remarks>
/// A watch starts by reading all keys, which repairs the cache. If that read keeps failing too, the cache becomes too
/// old to use, as in an outage of the DCS.
/// </remarks>
internal static class WatchSupervisor
{
    private static readonly TimeSpan InitialBackoff = TimeSpan.FromSeconds(0.1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    /// <summary>Runs a watch until it is canceled. The returned task then completes without an exception.</summary>
    /// <param name="logFailure">Called for the first exception, and then at most once per minute.</param>
    public static async Task RunAsync(
        Func<CancellationToken, Task> watch,
        Action<Exception> logFailure,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var backoff = TimeSpan.Zero;
        var nextLogAt = Instant.Now(clock);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await Task.Delay(backoff, clock, cancellationToken);
                await watch(cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
#pragma warning disable CA1031 // The exception is logged.
            catch (Exception e)
#pragma warning restore CA1031
            {
                backoff = backoff * 2 < MaxBackoff ? backoff * 2 : MaxBackoff;
                if (Instant.Now(clock) >= nextLogAt)
                {
                    (backoff, nextLogAt) = (InitialBackoff, Instant.Now(clock) + LogInterval);
                    logFailure(e);
                }
            }
        }
    }
}
