using System.Net.Http;
using System.Net.Sockets;
using Npgsql;

namespace HaAgent.Testing;

/// <summary>Polls for a condition until a timeout. Tests use this class instead of fixed delays.</summary>
/// <remarks>
/// A transient error, such as a refused connection or a server that is still starting, counts as "not yet", and the
/// last such error is included in the timeout message. Any other exception ends the wait immediately.
/// </remarks>
public static class Eventually
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeProvider Clock = TimeProvider.System;

    /// <summary>Waits until <paramref name="condition"/> is true.</summary>
    /// <param name="what">The expected state, for the timeout message: "b streams from a".</param>
    /// <returns>How long the wait took.</returns>
    /// <exception cref="TimeoutException">The condition did not become true in time.</exception>
    public static async Task<TimeSpan> HoldsAsync(
        string what,
        TimeSpan within,
        Func<Task<bool>> condition,
        CancellationToken stop = default
    )
    {
        var started = Clock.GetTimestamp();
        await YieldsAsync<object>(what, within, async () => await condition() ? Fulfilled : null, stop);
        return Clock.GetElapsedTime(started);
    }

    /// <inheritdoc cref="HoldsAsync(string, TimeSpan, Func{Task{bool}}, CancellationToken)"/>
    public static Task<TimeSpan> HoldsAsync(
        string what,
        TimeSpan within,
        Func<bool> condition,
        CancellationToken stop = default
    ) => HoldsAsync(what, within, () => Task.FromResult(condition()), stop);

    /// <summary>
    /// Waits until <paramref name="attempt"/> returns a value other than null, and returns that value.
    /// </summary>
    /// <exception cref="TimeoutException">No value was returned in time.</exception>
    public static async Task<T> YieldsAsync<T>(
        string what,
        TimeSpan within,
        Func<Task<T?>> attempt,
        CancellationToken stop = default
    )
        where T : class
    {
        var started = Clock.GetTimestamp();
        var obstacle = "";
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            var asked = Clock.GetTimestamp();
            try
            {
                if (await attempt() is { } result)
                {
                    return result;
                }

                obstacle = "";
            }
            catch (Exception e) when (IsNotThereYet(e))
            {
                obstacle = $" (last: {e.GetType().Name}: {e.Message})";
            }

            if (Clock.GetElapsedTime(started) >= within)
            {
                throw new TimeoutException(
                    $"Timed out after {within.TotalSeconds:0.#} s waiting until {what}{obstacle}."
                );
            }

            // Wait longer after an expensive attempt, such as a login to PostgreSQL. Polling without a delay would take
            // CPU time from the processes that the test is waiting for.
            var rest = Math.Clamp(3 * Clock.GetElapsedTime(asked).Ticks, Pause.Ticks, LongestPause.Ticks);
            await Task.Delay(TimeSpan.FromTicks(rest), Clock, stop);
        }
    }

    /// <summary>
    /// Checks that <paramref name="condition"/> stays true for a period. Use it to verify that something does not
    /// happen.
    /// </summary>
    /// <exception cref="InvalidOperationException">The condition was false in one of the polls.</exception>
    public static async Task KeepsHoldingAsync(
        string what,
        TimeSpan during,
        Func<Task<bool>> condition,
        CancellationToken stop = default
    )
    {
        var started = Clock.GetTimestamp();
        while (Clock.GetElapsedTime(started) is var elapsed && elapsed < during)
        {
            if (!await condition())
            {
                throw new InvalidOperationException(
                    $"The condition became false after {elapsed.TotalSeconds:0.00} s: {what}."
                );
            }

            await Task.Delay(Pause, Clock, stop);
        }
    }

    /// <summary>
    /// Waits until <paramref name="after"/> has passed since a <see cref="TimeProvider.System"/> timestamp.
    /// </summary>
    public static Task ReachedAsync(long timestamp, TimeSpan after, CancellationToken stop = default) =>
        HoldsAsync(
            $"{after.TotalSeconds:0.#} s have passed",
            after + TimeSpan.FromSeconds(5),
            () => Clock.GetElapsedTime(timestamp) >= after,
            stop
        );

    private static readonly object Fulfilled = new();

    private static bool IsNotThereYet(Exception e) =>
        e
            is NpgsqlException
                or HttpRequestException
                or SocketException
                or IOException
                or TimeoutException
                or TaskCanceledException;
}
