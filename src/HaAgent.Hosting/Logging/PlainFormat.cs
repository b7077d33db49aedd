using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Formats a log record as text according to <c>log.format</c>. If the record has an exception and stack traces are
/// enabled, the stack trace follows.
/// </summary>
internal sealed class PlainFormat(List<Func<LogEvent, string>> pieces, bool showsTraces) : RecordFormat
{
    /// <summary>Creates the format. Returns null if the template names an unknown attribute.</summary>
    public static PlainFormat? TryCreate(PrintfTemplate template, RecordAttributes attributes) =>
        template.Bind<LogEvent>(attributes.Find) is { } pieces ? new PlainFormat(pieces, attributes.ShowsTraces) : null;

    protected override string Render(LogEvent record)
    {
        var line = string.Concat(pieces.Select(piece => piece(record)));
        return record.Exception is { } exception && showsTraces ? $"{line}\n{exception}" : line;
    }
}
