namespace HaAgent.Bench.Reporting;

internal static class Median
{
    /// <summary>Returns the middle value, or the mean of the two middle values if the count is even.</summary>
    public static double Compute(IEnumerable<double> values)
    {
        var sorted = values.Order().ToArray();
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }
}
