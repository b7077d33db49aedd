using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Caching;

/// <summary>Implements <see cref="IDcs.ReadAsync"/> for a cache that a background task fills.</summary>
internal static class CacheWaiter
{
    /// <summary>Returns the cached reading as soon as it is available, or at the deadline.</summary>
    /// <param name="getNextRefresh">Returns a task that completes when the reading may have become available.</param>
    public static async Task<DcsReading> WaitAsync(
        Func<Task> getNextRefresh,
        Func<DcsReading> getLatest,
        Instant deadline,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var next = getNextRefresh();
            var latest = getLatest();
            var timeLeft = deadline - Instant.Now(clock);
            if (latest is DcsReading.Available || timeLeft <= TimeSpan.Zero)
            {
                return latest;
            }

            try
            {
                await next.WaitAsync(timeLeft, clock, cancellationToken);
            }
            catch (TimeoutException)
            {
                return getLatest();
            }
        }
    }
}
