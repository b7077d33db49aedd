using HaAgent.Configuration.Options;
using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Suppresses some of the lines that every HA cycle logs, as Patroni does. Used only by the thread that writes the log.
/// </summary>
/// <remarks>
/// Unless debug logging is on, the "Lock owner" line is omitted if the next line of the same thread is a "no action"
/// line. With <c>log.deduplicate_heartbeat_logs</c>, the summary line of a cycle (the heartbeat) is also omitted if it
/// equals the previous summary line.
/// </remarks>
internal sealed class HeartbeatFilter(LogOptions options, LogDelivery delivery) : ILogEventSink, IDisposable
{
    private LogEvent? _pendingLockOwnerLine;
    private string? _lastHeartbeat;

    public void Emit(LogEvent logEvent)
    {
        if (_pendingLockOwnerLine is { } pending && pending.ThreadId == logEvent.ThreadId)
        {
            _pendingLockOwnerLine = null;
            if (!IsNoActionMessage(logEvent.MessageText))
            {
                delivery.Emit(pending);
            }
        }

        if (
            options.Level >= LogLevel.Information
            && logEvent.Level == LogEventLevel.Information
            && logEvent.MessageText.StartsWith("Lock owner: ", StringComparison.Ordinal)
        )
        {
            _pendingLockOwnerLine = logEvent;
        }
        else if (!IsRepeated(logEvent))
        {
            delivery.Emit(logEvent);
        }
    }

    public void Dispose() => delivery.Dispose();

    private bool IsRepeated(LogEvent logEvent)
    {
        if (logEvent.Category != LoggerNames.Heartbeat)
        {
            return false;
        }

        var isRepeated = options.DeduplicateHeartbeats && logEvent.MessageText == _lastHeartbeat;
        _lastHeartbeat = logEvent.MessageText;
        return isRepeated;
    }

    private static bool IsNoActionMessage(string message) =>
        message.StartsWith("no action. ", StringComparison.Ordinal)
        || message.StartsWith("PAUSE: no action", StringComparison.Ordinal);
}
