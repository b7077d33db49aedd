using HaAgent.Configuration.Options;
using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>
/// Suppresses some of the lines that every HA cycle logs, as Patroni does. Used only by the writer thread.
/// </summary>
/// <remarks>
/// The "Lock owner" line is omitted if the next line of the same thread is a "no action" line. With
/// <c>log.deduplicate_heartbeat_logs</c>, the summary line of a cycle is also omitted if it equals the previous one.
/// </remarks>
internal sealed class HeartbeatFilter(LogOptions options, LogDelivery delivery) : ILogEventSink, IDisposable
{
    private LogEvent? _held;
    private string? _lastHeartbeat;

    public void Emit(LogEvent logEvent)
    {
        if (_held is { } held && held.ThreadId == logEvent.ThreadId)
        {
            _held = null;
            if (!SaysNothingWasDone(logEvent.Sentence))
            {
                delivery.Emit(held);
            }
        }

        if (
            options.Level >= LogLevel.Information
            && logEvent.Level == LogEventLevel.Information
            && logEvent.Sentence.StartsWith("Lock owner: ", StringComparison.Ordinal)
        )
        {
            _held = logEvent;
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

        var isRepeated = options.DeduplicateHeartbeats && logEvent.Sentence == _lastHeartbeat;
        _lastHeartbeat = logEvent.Sentence;
        return isRepeated;
    }

    private static bool SaysNothingWasDone(string message) =>
        message.StartsWith("no action. ", StringComparison.Ordinal)
        || message.StartsWith("PAUSE: no action", StringComparison.Ordinal);
}
