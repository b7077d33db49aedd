using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>A logger that converts the messages of one category to Serilog events.</summary>
internal abstract class RecordLogger(string category, TimeProvider clock) : ILogger
{
    protected string Category { get; } = category;

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public abstract bool IsEnabled(LogLevel logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        if (IsEnabled(logLevel))
        {
            Write(withFields =>
                LogRecord.Create(
                    clock.GetUtcNow(),
                    logLevel,
                    Category,
                    eventId,
                    state,
                    exception,
                    formatter,
                    withFields
                )
            );
        }
    }

    /// <param name="createRecord">
    /// Creates the event. Its argument says whether to keep the message parameters as fields.
    /// </param>
    protected abstract void Write(Func<bool, LogEvent> createRecord);
}
