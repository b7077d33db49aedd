using System.Globalization;
using System.Text;
using HaAgent.Core.Model;

namespace HaAgent.Rest;

/// <summary>Metrics in Prometheus' text format, every sample with the labels of this node.</summary>
internal sealed class MetricsText(string scope, string name)
{
    private readonly StringBuilder _text = new(8192);
    private readonly string _labels = $"scope=\"{Escaped(scope)}\",name=\"{Escaped(name)}\"";
    private int _gap;

    public void Flag(string metric, string help, bool value) => Gauge(metric, help, value ? "1" : "0");

    public void Gauge(string metric, string help, string value, string? comment = null) =>
        Add(metric, "gauge", help, value, comment);

    /// <summary>The one sample whose value changes with the clock: it is put in with each answer.</summary>
    public void GaugeOfTheMoment(string metric, string help)
    {
        Gauge(metric, help, "");
        _gap = _text.Length - 1; // before the end of the line
    }

    public void Counter(string metric, string help, string value) => Add(metric, "counter", help, value, null);

    /// <summary>One sample for each value of another label; without any there is no sample.</summary>
    public void Labelled(
        string metric,
        string type,
        string help,
        string label,
        IEnumerable<(string Label, string Value)> samples
    )
    {
        Describe(metric, type, help, null);
        foreach (var (value, sample) in samples)
        {
            Sample(metric, sample, (label, value));
        }
    }

    /// <summary>Prometheus counts in each class whatever is in the classes below it.</summary>
    public void Histogram(string metric, string help, DelayHistogram delays)
    {
        Describe(metric, "histogram", help, null);
        for (var bound = 0; bound < DelayHistogram.Bounds.Length; bound++)
        {
            Sample(metric + "_bucket", Number(delays.CountUpTo(bound)), ("le", Number(DelayHistogram.Bounds[bound])));
        }

        Sample(metric + "_bucket", Number(delays.Count), ("le", "+Inf"));
        Sample(metric + "_sum", Number(delays.Sum));
        Sample(metric + "_count", Number(delays.Count));
    }

    /// <summary>In seconds.</summary>
    public static string Number(TimeSpan span) => span.TotalSeconds.ToString("0.#######", CultureInfo.InvariantCulture);

    /// <summary>Since the epoch; 0 when it is not known.</summary>
    public static string Seconds(DateTimeOffset? at) =>
        at is { } time
            ? ((decimal)(time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerSecond).ToString(
                "0.######",
                CultureInfo.InvariantCulture
            )
            : "0";

    /// <summary>What comes before the value of the moment, and what comes after it.</summary>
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
