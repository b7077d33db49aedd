using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>
/// Formats a record as text according to <c>log.format</c>, followed by the stack trace of an exception.
/// </summary>
internal sealed class PlainFormat : RecordFormat
{
    private readonly List<Func<LogEvent, string>> _pieces;
    private readonly bool _showsTraces;

    private PlainFormat(List<Func<LogEvent, string>> pieces, bool showsTraces) =>
        (_pieces, _showsTraces) = (pieces, showsTraces);

    /// <returns>Null if the format names an unknown attribute.</returns>
    public static PlainFormat? TryCreate(PrintfTemplate text, RecordAttributes attributes) =>
        text.Bind<LogEvent>(attributes.Find) is { } pieces ? new PlainFormat(pieces, attributes.ShowsTraces) : null;

    protected override string Render(LogEvent record)
    {
        var line = string.Concat(_pieces.Select(piece => piece(record)));
        return record.Exception is { } exception && _showsTraces ? $"{line}\n{exception}" : line;
    }
}
