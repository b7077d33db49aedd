using HaAgent.Core.Formats;
using Serilog.Core;
using Serilog.Events;
using Serilog.Parsing;

namespace HaAgent.Logging;

/// <summary>Creates Serilog events, and provides typed access to the properties stored in them.</summary>
/// <remarks>
/// The message is formatted by Microsoft.Extensions.Logging when the event is created. Serilog's templates would quote
/// strings, which would break tools that search the log for Patroni's messages.
/// </remarks>
internal static class LogRecord
{
    private const string OriginalFormatKey = "{OriginalFormat}";
    private const string EventIdName = "#event";
    private const string ThreadIdName = "#thread";
    private const string ThreadNameName = "#threadName";
    private const string FieldsName = "#fields";

    /// <param name="withFields">Whether to keep the message parameters as separate fields.</param>
    public static LogEvent Create<TState>(
        DateTimeOffset timestamp,
        LogLevel level,
        string category,
        EventId id,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter,
        bool withFields
    )
    {
        // Messages may quote untrusted text. Indent continuation lines, so that such text cannot forge a log record.
        var message = PrintableText
            .Escape(formatter(state, exception), keep: "\n\t")
            .Replace("\n", "\n    ", StringComparison.Ordinal);
        List<LogEventProperty> properties =
        [
            new(Constants.SourceContextPropertyName, new ScalarValue(category)),
            new(EventIdName, new ScalarValue(id.Id)),
            new(ThreadIdName, new ScalarValue(Environment.CurrentManagedThreadId)),
            new(ThreadNameName, new ScalarValue(Thread.CurrentThread.Name ?? "")),
        ];
        if (withFields && state is IReadOnlyList<KeyValuePair<string, object?>> values)
        {
            properties.Add(
                new(FieldsName, new ScalarValue(values.Where(value => value.Key != OriginalFormatKey).ToArray()))
            );
        }

        return new LogEvent(
            timestamp,
            ToSerilogLevel(level),
            exception,
            new MessageTemplate(message, [new TextToken(message)]),
            properties
        );
    }

    public static LogEventLevel ToSerilogLevel(LogLevel level) =>
        level switch
        {
            LogLevel.Critical or LogLevel.None => LogEventLevel.Fatal,
            LogLevel.Error => LogEventLevel.Error,
            LogLevel.Warning => LogEventLevel.Warning,
            LogLevel.Information => LogEventLevel.Information,
            LogLevel.Debug => LogEventLevel.Debug,
            _ => LogEventLevel.Verbose,
        };

    extension(LogEvent logEvent)
    {
        public string MessageText => logEvent.MessageTemplate.Text;

        public string Category => (string)GetProperty(logEvent, Constants.SourceContextPropertyName)!;

        public int EventId => (int)GetProperty(logEvent, EventIdName)!;

        public int ThreadId => (int)GetProperty(logEvent, ThreadIdName)!;

        public string ThreadName => (string)GetProperty(logEvent, ThreadNameName)!;

        /// <summary>The message parameters by name; empty if the log format does not output them.</summary>
        public KeyValuePair<string, object?>[] Fields =>
            (KeyValuePair<string, object?>[]?)GetProperty(logEvent, FieldsName) ?? [];
    }

    private static object? GetProperty(LogEvent logEvent, string name) =>
        logEvent.Properties.TryGetValue(name, out var value) ? ((ScalarValue)value).Value : null;
}
