using HaAgent.Core.Model;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging;

namespace HaAgent.Core.Leadership;

/// <summary>
/// Fences the local server: ensures that it cannot acknowledge a write after a deadline (S1 and S2 in
/// docs/invariants.md).
/// </summary>
/// <param name="clock">A clock whose timers fire even if the thread pool is exhausted.</param>
/// <remarks>
/// The escalation has three steps: a fast shutdown, an immediate shutdown after half of the remaining time, and SIGKILL
/// at the deadline. The server is fenced once no client backend is left and none can start. A slow checkpoint or
/// archiver cannot acknowledge commits.
/// </remarks>
internal sealed class FenceLadder(IPostgresServer postgres, ILeaseGuard guard, TimeProvider clock, ILogger logger)
{
    /// <summary>A fast shutdown is attempted only if more than this time remains.</summary>
    internal static readonly TimeSpan ShortestOrderly = TimeSpan.FromMilliseconds(200);

    /// <summary>The minimum time that an immediate shutdown gets before SIGKILL.</summary>
    internal static readonly TimeSpan LastChance = TimeSpan.FromMilliseconds(200);

    /// <summary>The time that an immediate shutdown gets if the deadline had passed before fencing began.</summary>
    private static readonly TimeSpan NoChance = TimeSpan.FromMilliseconds(20);

    internal static readonly TimeSpan BetweenKills = TimeSpan.FromMilliseconds(100);

    /// <summary>How long a server without client backends may take to finish its shutdown checkpoint.</summary>
    private static readonly TimeSpan Epilogue = TimeSpan.FromSeconds(60);

    /// <summary>Fences the server and completes when the postmaster has exited.</summary>
    public async Task RunAsync(Instant deadline, CancellationToken stop)
    {
        var begun = Instant.Now(clock);
        var left = deadline - begun;
        if (
            left > ShortestOrderly
            && postgres.Signal(StopMode.Fast)
            && await ByAsync(begun + (left / 2), limit => postgres.WaitForNoClientBackendsAsync(limit, stop))
        )
        {
            LeadershipLog.Fenced(logger, StopMode.Fast, Instant.Now(clock) - begun);

            // No client backend can start any more, so the rest of the shutdown needs no deadline.
            guard.TryDisarm(onlyIfNothingRuns: false);
            if (await HasExitedByAsync(Instant.Now(clock) + Epilogue, stop))
            {
                return;
            }
        }

        postgres.Signal(StopMode.Immediate);
        var gracePeriod = left > TimeSpan.Zero ? LastChance : NoChance;
        if (await HasExitedByAsync(Instant.Max(deadline, Instant.Now(clock) + gracePeriod), stop))
        {
            LeadershipLog.Fenced(logger, StopMode.Immediate, Instant.Now(clock) - begun);

            // Disarm here, because on a busy host the deadline may pass before the loop's next iteration.
            guard.TryDisarm(onlyIfNothingRuns: true);
            return;
        }

        LeadershipLog.Killing(logger, Instant.Now(clock) - begun);
        do
        {
            postgres.Kill();
        } while (!await HasExitedByAsync(Instant.Now(clock) + BetweenKills, stop));
        guard.TryDisarm(onlyIfNothingRuns: true);
    }

    private Task<bool> HasExitedByAsync(Instant limit, CancellationToken stop) =>
        ByAsync(limit, until => postgres.WaitForExitAsync(until, stop));

    /// <summary>
    /// Returns the result of <paramref name="wait"/>, or false if <paramref name="limit"/> passes first.
    /// </summary>
    /// <remarks>
    /// The server's wait methods enforce their deadlines through the thread pool. Fencing must work even if the pool is
    /// exhausted.
    /// </remarks>
    private async Task<bool> ByAsync(Instant limit, Func<Instant, Task<bool>> wait)
    {
        var answer = wait(limit);
        var ended = new WakeUp();
        _ = answer.ContinueWith(
            _ => ended.Set(),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
        await ended.SleepAsync(clock, limit);
        return answer.IsCompleted && await answer;
    }
}
