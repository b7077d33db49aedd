using System.Collections.Concurrent;
using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Keeps the latest log records for the support bundle, because the agent usually cannot read its own log in the
/// systemd journal. Thread-safe, and never blocks.
/// </summary>
internal sealed class RecentLogRecords
{
    private const int Capacity = 300;

    /// <summary>A longer message is omitted and not cut, because the part of a secret could not be redacted.</summary>
    private const int MaxMessageLength = 4000;

    private readonly ConcurrentQueue<(DateTimeOffset At, LogEventLevel Level, string Message)> _records = new();
    private string? _lastHeartbeat;

    /// <summary>Adds a record, unless it is a debug message or repeats the previous HA cycle.</summary>
    public void Add(LogEvent record)
    {
        var message = record.MessageText;
        if (record.Level < LogEventLevel.Information || message.StartsWith("Lock owner: ", StringComparison.Ordinal))
        {
            return;
        }

        if (record.Category == LoggerNames.Heartbeat && Interlocked.Exchange(ref _lastHeartbeat, message) == message)
        {
            return;
        }

        _records.Enqueue((record.LoggedAt, record.Level, message.Length > MaxMessageLength ? "(too long)" : message));
        if (_records.Count > Capacity)
        {
            _records.TryDequeue(out _);
        }
    }

    /// <summary>Returns the records as text, oldest first.</summary>
    /// <param name="redact">Receives each message on its own.</param>
    public string Render(Func<string, string> redact) =>
        string.Concat(
            from record in _records
            select $"{record.At:yyyy-MM-dd HH:mm:ss.fffK} {record.Level}: {redact(record.Message)}\n"
        );
}
