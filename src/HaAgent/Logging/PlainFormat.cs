using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>Lines for people: the text that <c>log.format</c> describes, and below it the stack of an exception.</summary>
internal sealed class PlainFormat : RecordFormat
{
    private readonly List<Func<LogEvent, string>> _pieces;
    private readonly bool _showsTraces;

    private PlainFormat(List<Func<LogEvent, string>> pieces, bool showsTraces) =>
        (_pieces, _showsTraces) = (pieces, showsTraces);

    /// <returns>Null when it names what a record does not have.</returns>
    public static PlainFormat? From(PrintfText text, RecordAttributes attributes) =>
        text.Bind<LogEvent>(attributes.Find) is { } pieces ? new(pieces, attributes.ShowsTraces) : null;

    protected override string Render(LogEvent record)
    {
        var line = string.Concat(_pieces.Select(piece => piece(record)));
        return record.Exception is { } exception && _showsTraces ? $"{line}\n{exception}" : line;
    }
}
