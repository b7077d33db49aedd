using System.Globalization;
using System.Text;
using HaAgent.Core.Model;

namespace HaAgent.Rest;

/// <summary>
/// Writes metrics in the Prometheus text format. Every sample has the <c>scope</c> and <c>name</c> labels.
/// </summary>
internal sealed class MetricsText(string scope, string name)
{
    private readonly StringBuilder _text = new(8192);
    private readonly string _labels = $"scope=\"{Escaped(scope)}\",name=\"{Escaped(name)}\"";
    private int _gap;

    public void Flag(string metric, string help, bool value) => Gauge(metric, help, value ? "1" : "0");

    public void Gauge(string metric, string help, string value, string? comment = null) =>
        Add(metric, "gauge", help, value, comment);

    /// <summary>
    /// Writes a gauge without its value, which is inserted per request. Only one placeholder is supported.
    /// </summary>
    public void GaugeOfTheMoment(string metric, string help)
    {
        Gauge(metric, help, "");
        _gap = _text.Length - 1; // Before the line break.
    }

    public void Counter(string metric, string help, string value) => Add(metric, "counter", help, value, comment: null);

    /// <summary>Writes one sample for each value of an additional label.</summary>
    public void Labelled(
        string metric,
        string type,
        string help,
        string label,
        IEnumerable<(string Label, string Value)> samples
    )
    {
        Describe(metric, type, help, comment: null);
        foreach (var (value, sample) in samples)
        {
            Sample(metric, sample, (label, value));
        }
    }

    /// <summary>Writes a histogram. Its buckets are cumulative, as Prometheus requires.</summary>
    public void Histogram(string metric, string help, DelayHistogram delays)
    {
        Describe(metric, "histogram", help, comment: null);
        for (var bound = 0; bound < DelayHistogram.Bounds.Length; bound++)
        {
            Sample(metric + "_bucket", Number(delays.CountUpTo(bound)), ("le", Number(DelayHistogram.Bounds[bound])));
        }

        Sample(metric + "_bucket", Number(delays.Count), ("le", "+Inf"));
        Sample(metric + "_sum", Number(delays.Sum));
        Sample(metric + "_count", Number(delays.Count));
    }

    /// <summary>Formats a duration in seconds.</summary>
    public static string Number(TimeSpan span) => span.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture);

    /// <summary>Formats a time as seconds since the epoch; 0 if it is null.</summary>
    public static string Seconds(DateTimeOffset? at) =>
        at is { } time
            ? ((decimal)(time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerSecond).ToString(
                "0.######",
                CultureInfo.InvariantCulture
            )
            : "0";

    /// <summary>Returns the UTF-8 text before and after the placeholder value.</summary>
    public (byte[] Before, byte[] After) Pieces()
    {
        var text = _text.ToString();
        return (Encoding.UTF8.GetBytes(text[.._gap]), Encoding.UTF8.GetBytes(text[_gap..]));
    }

    private void Add(string metric, string type, string help, string value, string? comment)
    {
        Describe(metric, type, help, comment);
        Sample(metric, value);
    }

    private void Describe(string metric, string type, string help, string? comment)
    {
        _text.Append("# HELP ").Append(metric).Append(' ').Append(help).Append('\n');
        if (comment is not null)
        {
            _text.Append("# ").Append(comment).Append('\n');
        }

        _text.Append("# TYPE ").Append(metric).Append(' ').Append(type).Append('\n');
    }

    private void Sample(string metric, string value, (string Name, string Value)? label = null)
    {
        _text.Append(metric).Append('{').Append(_labels);
        if (label is var (key, content))
        {
            _text.Append(',').Append(key).Append("=\"").Append(Escaped(content)).Append('"');
        }

        _text.Append("} ").Append(value).Append('\n');
    }

    private static string Number(long count) => count.ToString(CultureInfo.InvariantCulture);

    private static string Escaped(string label) =>
        label
            .Replace("\\", "\\\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal)
            .Replace("\n", "\\n", StringComparison.Ordinal);
}
