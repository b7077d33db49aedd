using HaAgent.Configuration.Options;
using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// The record attributes that <c>log.format</c> can use: those of Python's logging module, and <c>event_id</c>.
/// </summary>
internal sealed class RecordAttributes(LogOptions options)
{
    public const string EventId = "event_id";

    private static readonly DateTimeOffset StartTime = TimeProvider.System.GetUtcNow();

    /// <summary>
    /// Whether stack traces are logged. If not, the exception message is appended to the log message.
    /// </summary>
    public bool ShowsTraces { get; } = !options.TracebackAtDebugOnly || options.Level <= LogLevel.Debug;

    /// <summary>
    /// Returns a function that reads the named attribute as a string or a number, or null if the name is unknown.
    /// </summary>
    public Func<LogEvent, object>? Find(string name) =>
        name switch
        {
            "asctime" => record => LogTime.Render(record.LoggedAt, options.DateFormat),
            "created" => record => (record.LoggedAt - DateTimeOffset.UnixEpoch).TotalSeconds,
            "levelname" => record => ToPythonLevel(record.Level).Name,
            "levelno" => record => ToPythonLevel(record.Level).Number,
            "message" => FormatMessage,
            "msecs" => record => record.LoggedAt.Millisecond,
            "name" or "module" or "filename" or "pathname" or "funcName" => record => record.Category,
            "lineno" => _ => 0,
            "process" => _ => Environment.ProcessId,
            "processName" => _ => "haagent",
            "relativeCreated" => record => (record.LoggedAt - StartTime).TotalMilliseconds,
            "thread" => record => record.ThreadId,
            "threadName" => record => record.ThreadName,
            EventId => record => record.EventId,
            _ => null,
        };

    private string FormatMessage(LogEvent record) =>
        record.Exception is null || ShowsTraces
            ? record.MessageText
            : $"{record.MessageText}, DETAIL: '{record.Exception.Message}'";

    private static (string Name, int Number) ToPythonLevel(LogEventLevel level) =>
        level switch
        {
            LogEventLevel.Fatal => ("CRITICAL", 50),
            LogEventLevel.Error => ("ERROR", 40),
            LogEventLevel.Warning => ("WARNING", 30),
            LogEventLevel.Information => ("INFO", 20),
            _ => ("DEBUG", 10),
        };
}
