using System.Diagnostics;

namespace HaAgent.HostSetup.Local;

/// <summary>Polls for a state of a service or of the cluster.</summary>
internal static class Waiting
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(15);

    /// <summary>Waits until there is no obstacle, and prints one that lasts.</summary>
    /// <param name="findObstacle">Returns a sentence about what is still missing, or null.</param>
    /// <param name="unit">The service whose log explains a timeout.</param>
    /// <param name="hasProgressed">Asked at each report. True starts the timeout again.</param>
    /// <exception cref="SetupException">The timeout has passed.</exception>
    public static async Task UntilAsync(
        Func<Task<string?>> findObstacle,
        TimeSpan timeout,
        string? unit = null,
        Func<bool>? hasProgressed = null
    )
    {
        var sinceProgress = Stopwatch.StartNew();
        var sinceReport = Stopwatch.StartNew();
        while (await findObstacle() is { } obstacle)
        {
            if (sinceProgress.Elapsed > timeout)
            {
                throw new SetupException(obstacle + (unit is null ? "" : await HostShell.ReadLogAsync(unit)));
            }

            if (sinceReport.Elapsed > ReportInterval)
            {
                Console.WriteLine($"      Waiting: {obstacle}");
                sinceReport.Restart();
                sinceProgress = hasProgressed?.Invoke() == true ? Stopwatch.StartNew() : sinceProgress;
            }

            await Task.Delay(PollInterval);
        }
    }
}
