using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;

namespace HaAgent.Model.Settings;

/// <summary>
/// Applies the minimums of <c>ttl</c>, <c>loop_wait</c> and <c>retry_timeout</c>, and the constraint <c>loop_wait +
/// 2*retry_timeout</c> ≤ <c>ttl</c>.
/// </summary>
/// <remarks>
/// Each node adjusts the values in memory, in the same order as Patroni, and leaves the document in the DCS unchanged.
/// HaAgent's minimums are lower than Patroni's. Values below Patroni's minimums take effect only if all members support
/// such values.
/// </remarks>
public static class TimingLimits
{
    /// <summary>
    /// The upper limit of each setting. A setting can become the timeout of an etcd call, and the <c>grpc-timeout</c>
    /// header can express at most about 27 hours in milliseconds.
    /// </summary>
    internal const int MaxSeconds = 86_400;

    /// <summary>Patroni's minimums. Patroni raises any lower value to its minimum.</summary>
    public static readonly Timing PatroniMinimums = FromSeconds(20, 1, 3);

    /// <summary>
    /// HaAgent's minimums: the lowest values for which the proof in docs/safety-argument.md holds. They account for two
    /// limits: by default etcd grants no lease shorter than 1.5 seconds, and each request to a DCS endpoint needs a
    /// timeout of at least one second.
    /// </summary>
    public static readonly Timing Minimums = FromSeconds(5, 1, 1);

    private static readonly string[] SettingNames = ["ttl", "loop_wait", "retry_timeout"];
    private static readonly long[] Defaults = [30, 10, 10];

    /// <summary>Reads and adjusts the timing settings.</summary>
    /// <returns>
    /// The values with Patroni's minimums applied and, if any value is below those, also the values with HaAgent's
    /// minimums applied. Null if a value is invalid; <see cref="DescribeProblem"/> then returns the error message.
    /// </returns>
    internal static (Timing Patroni, Timing? Short)? Read(JsonObject document, ImmutableArray<string>.Builder notices)
    {
        var configured = new long[SettingNames.Length];
        for (var i = 0; i < SettingNames.Length; i++)
        {
            if (!document.TryGetPropertyValue(SettingNames[i], out var node))
            {
                configured[i] = Defaults[i];
            }
            else if (ParseSeconds(node) is { } seconds)
            {
                configured[i] = seconds;
            }
            else
            {
                return null;
            }
        }

        var allowed = ApplyMinimums(configured, Minimums, notices);
        var patroniTiming = FitIntoTtl(ApplyMinimums(allowed, PatroniMinimums, notices: null), notices);
        var isShort = !allowed.SequenceEqual(ApplyMinimums(allowed, PatroniMinimums, notices: null));
        return (patroniTiming, isShort ? FitIntoTtl(allowed, notices) : null);
    }

    internal static string DescribeProblem(JsonObject document)
    {
        var name = SettingNames.First(name =>
            document.TryGetPropertyValue(name, out var node) && ParseSeconds(node) is null
        );
        return $"{name} = '{TextualForm.Format(document[name])}': must be a whole number of seconds. "
            + "This dynamic configuration is ignored, and the previous one stays in effect.";
    }

    private static long[] ApplyMinimums(long[] values, Timing minimums, ImmutableArray<string>.Builder? notices)
    {
        var smallest = ToSeconds(minimums);
        for (var i = 0; i < SettingNames.Length; i++)
        {
            if (values[i] < smallest[i])
            {
                // The wording is Patroni's.
                notices?.Add(
                    FormattableString.Invariant(
                        $"{SettingNames[i]}={values[i]} can't be smaller than {smallest[i]}, adjusting..."
                    )
                );
            }
        }

        return [.. values.Zip(smallest, Math.Max)];
    }

    private static Timing FitIntoTtl(long[] values, ImmutableArray<string>.Builder notices)
    {
        var (ttl, loopWait, retryTimeout) = (values[0], values[1], values[2]);
        // The first words of the message are Patroni's.
        var violated =
            $"Violated the rule \"loop_wait + 2*retry_timeout <= ttl\", "
            + $"where ttl={ttl}, loop_wait={loopWait} and retry_timeout={retryTimeout}.";
        if (1 + (2 * retryTimeout) > ttl)
        {
            loopWait = 1;
            retryTimeout = (ttl - 1) / 2;
            notices.Add($"{violated} Using loop_wait={loopWait} and retry_timeout={retryTimeout}.");
        }
        else if (loopWait + (2 * retryTimeout) > ttl)
        {
            loopWait = ttl - (2 * retryTimeout);
            notices.Add($"{violated} Using loop_wait={loopWait}.");
        }

        return FromSeconds(ttl, loopWait, retryTimeout);
    }

    private static Timing FromSeconds(long ttl, long loopWait, long retryTimeout) =>
        new(TimeSpan.FromSeconds(ttl), TimeSpan.FromSeconds(loopWait), TimeSpan.FromSeconds(retryTimeout));

    private static long[] ToSeconds(Timing timing) =>
        [(long)timing.Ttl.TotalSeconds, (long)timing.LoopWait.TotalSeconds, (long)timing.RetryTimeout.TotalSeconds];

    /// <summary>Parses a number or a numeric string. The fraction of a number is truncated, as in Patroni.</summary>
    /// <returns>Null if the value is invalid or exceeds <see cref="MaxSeconds"/>.</returns>
    internal static int? ParseSeconds(JsonNode? node) =>
        ParseInteger(node) is <= MaxSeconds and var seconds ? seconds : null;

    private static int? ParseInteger(JsonNode? node)
    {
        var text = ValueParsers.GetText(node)?.Trim();
        if (node is null || text is null || node.GetValueKind() is not (JsonValueKind.Number or JsonValueKind.String))
        {
            return null;
        }

        if (int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var whole))
        {
            return whole;
        }

        return
            node.GetValueKind() == JsonValueKind.Number
            && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var real)
            && Math.Abs(real) < int.MaxValue
            ? (int)real
            : null;
    }
}
