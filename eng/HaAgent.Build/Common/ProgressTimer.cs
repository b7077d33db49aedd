using System.Diagnostics;

namespace HaAgent.Build.Common;

/// <summary>Reports the progress of work that prints nothing itself.</summary>
internal static class ProgressTimer
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>Waits for the work, and calls <paramref name="report"/> every ten seconds until it ends.</summary>
    public static async Task ShowAsync(Task work, Action report)
    {
        while (await Task.WhenAny(work, Task.Delay(Interval)) != work)
        {
            report();
        }

        await work;
    }

    public static Task ShowCompilationAsync(Task compilation)
    {
        var stopwatch = Stopwatch.StartNew();
        return ShowAsync(compilation, () =>
            Console.Error.WriteLine($"  still compiling after {stopwatch.Elapsed.TotalSeconds:0} s")
        );
    }
}
