using HaAgent.Configuration.Options;
using Serilog.Events;
using Serilog.Formatting;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Converts a log record to a line. The implementations are <see cref="PlainFormat"/> and <see cref="JsonFormat"/>.
/// </summary>
internal abstract class RecordFormat : ITextFormatter
{
    /// <summary>Creates the configured format, or the default format if <c>log.format</c> is invalid.</summary>
    /// <param name="warning">The message to log if <c>log.format</c> is invalid; otherwise null.</param>
    public static RecordFormat Compile(LogOptions options, out string? warning)
    {
        var attributes = new RecordAttributes(options);
        var format = TryCreate(options, attributes);
        warning = format is null ? $"log.format = '{options.Format}' cannot be read: the default format is used" : null;

        // The default format is always valid.
        return format ?? TryCreate(options with { Format = LogOptions.DefaultFormat }, attributes)!;
    }

    public void Format(LogEvent logEvent, TextWriter output)
    {
        output.Write(RenderSafely(logEvent));
        output.Write('\n');
    }

    /// <summary>Returns the line without its final line break.</summary>
    protected abstract string Render(LogEvent record);

    private string RenderSafely(LogEvent record)
    {
        try
        {
            return Render(record);
        }
        catch (Exception e)
        {
            // A value that cannot be formatted must not terminate the agent.
            return $"{record.MessageText} (the rest of this record cannot be written: {e.GetType().Name})";
        }
    }

    private static RecordFormat? TryCreate(LogOptions options, RecordAttributes attributes)
    {
        if (PrintfTemplate.Parse(options.Format) is not { } template)
        {
            return null;
        }

        return options.IsJson
            ? new JsonFormat(options, template.Names, attributes)
            : PlainFormat.TryCreate(template, attributes);
    }
}
