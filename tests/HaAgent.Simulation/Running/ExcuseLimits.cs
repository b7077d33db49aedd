using HaAgent.Simulation.Checkers;

namespace HaAgent.Simulation.Running;

/// <summary>Checks that few histories need each excuse. An excuse that has become frequent could hide a bug.</summary>
internal static class ExcuseLimits
{
    /// <summary>
    /// A smaller batch may use as many excuses as one of this size, because its counts vary too much.
    /// </summary>
    private const int MinBatchSize = 500;

    /// <summary>Writes the table of excuses with their counts. "!!" marks each exceeded limit.</summary>
    /// <returns>True if no limit is exceeded.</returns>
    public static bool Check(IReadOnlyDictionary<string, long> counters, long histories, TextWriter output)
    {
        output.WriteLine($"{"excuses:", -37} histories  per 1,000  limit  limitation");
        var areAllMet = true;
        foreach (var excuse in Excuses.All)
        {
            var count = counters.GetValueOrDefault(excuse.Counter);
            var isMet = count * 1000 <= excuse.Limit * Math.Max(histories, MinBatchSize);
            var rate = count * 1000.0 / histories;
            var mark = isMet ? "  " : "!!";
            output.WriteLine(
                $"  {mark} {excuse.Name, -32} {count, 9} {rate, 10:0} {excuse.Limit, 6}  {excuse.Limitation}"
            );
            areAllMet &= isMet;
        }

        return areAllMet;
    }
}
