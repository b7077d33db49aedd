using HaAgent.Model.Values;

namespace HaAgent.Rest.Http;

/// <summary>
/// Limits how often each event id is logged, so that REST clients cannot fill the log queue or the disk.
/// </summary>
/// <param name="minimumLevel">Messages below this level are dropped.</param>
/// <remarks>The number of suppressed messages is logged before the next message with the same event id.</remarks>
internal sealed class ThrottledLogger(ILogger inner, TimeProvider clock, LogLevel minimumLevel = LogLevel.Trace)
    : ILogger
{
    public const int MessagesPerMinute = 100;
    public const int StackTracesPerMinute = 5;

    private readonly Dictionary<int, Window> _windows = [];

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
        var limit = exception is null ? MessagesPerMinute : StackTracesPerMinute;
        if (!IsEnabled(logLevel) || !TryAdmit(eventId.Id, limit, out var suppressed))
        {
            return;
        }

        if (suppressed > 0)
        {
            HttpLog.Suppressed(inner, suppressed, eventId.Id);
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
                suppressed = window.Suppressed;
                window = new Window(now + TimeSpan.FromMinutes(1), Logged: 0, Suppressed: 0);
            }

            var isAdmitted = window.Logged < limit;
            _windows[eventId] = isAdmitted
                ? window with
                {
                    Logged = window.Logged + 1,
                }
                : window with
                {
                    Suppressed = window.Suppressed + 1,
                };
            return isAdmitted;
        }
    }

    private readonly record struct Window(Instant End, int Logged, long Suppressed);
}
