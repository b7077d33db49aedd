using System.Globalization;
using System.Text;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Holds a log line that is rendered before it is written, so that its length is known in advance. As a formatter, it
/// ignores the event and writes the stored line.
/// </summary>
internal sealed class RenderedLine : ITextFormatter
{
    private string _text = "";

    /// <summary>The UTF-8 length, including the line break.</summary>
    public int ByteCount { get; private set; }

    public void Render(LogEvent logEvent, ITextFormatter format)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture);
        format.Format(logEvent, text);
        _text = text.ToString();
        ByteCount = Encoding.UTF8.GetByteCount(_text);
    }

    public void PrependLineBreak()
    {
        _text = "\n" + _text;
        ByteCount++;
    }

    public void Format(LogEvent logEvent, TextWriter output) => output.Write(_text);
}
