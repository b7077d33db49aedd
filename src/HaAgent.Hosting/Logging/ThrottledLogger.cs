using HaAgent.Model.Values;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Limits how often each event id is logged, so that REST clients cannot fill the log queue or the disk.
/// </summary>
/// <param name="minimumLevel">Messages below this level are dropped.</param>
/// <remarks>The number of suppressed messages is logged before the next message with the same event id.</remarks>
internal sealed partial class ThrottledLogger(ILogger inner, TimeProvider clock, LogLevel minimumLevel = LogLevel.Trace)
    : ILogger
{
    public const int MessagesPerMinute = 100;
    public const int StackTracesPerMinute = 5;

    private readonly Dictionary<int, Window> _windows = [];

    /// <summary>Whether to log each event id at most once a minute, without counting the other messages.</summary>
    public bool IsOncePerMinute { get; init; }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= minimumLevel && inner.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel,
        EventId eventId,
        TState state,
        Exception? exception,
        Func<TState, Exception?, string> formatter
    )
    {
        // Kestrel logs an invalid body, which is the fault of the client, as a failure of the handler.
        var isWanted = IsEnabled(logLevel) && exception is not BadHttpRequestException;
        var limit = exception is null ? MessagesPerMinute : StackTracesPerMinute;
        if (!isWanted || !TryAdmit(eventId.Id, IsOncePerMinute ? 1 : limit, out var suppressed))
        {
            return;
        }

        if (suppressed > 0 && !IsOncePerMinute)
        {
            LogSuppressed(inner, suppressed, eventId.Id);
        }

        inner.Log(logLevel, eventId, state, exception, formatter);
    }

    private bool TryAdmit(int eventId, int limit, out long suppressed)
    {
        var now = Instant.Now(clock);
        lock (_windows)
        {
            suppressed = 0;
            if (!_windows.TryGetValue(eventId, out var window) || now >= window.End)
            {
                suppressed = window.Count - limit;
                window = new Window(now + TimeSpan.FromMinutes(1), Count: 0);
            }

            _windows[eventId] = window with { Count = window.Count + 1 };
            return window.Count < limit;
        }
    }

    [LoggerMessage(
        EventId = 5453,
        Level = LogLevel.Warning,
        Message = "{Count} log messages with event id {SuppressedId} were suppressed"
    )]
    private static partial void LogSuppressed(ILogger logger, long count, int suppressedId);

    private readonly record struct Window(Instant End, long Count);
}
