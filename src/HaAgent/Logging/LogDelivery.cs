using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>
/// Writes records to the sink, and reports write errors and lost records. Used only by the writer thread.
/// </summary>
/// <param name="place">Throws if it cannot write a record.</param>
/// <param name="spare">Receives the records that the main sink could not write; null discards them.</param>
/// <param name="beforeFirst">Blocks until the first record may be written.</param>
internal sealed class LogDelivery(
    ILogEventSink place,
    ILogEventSink? spare,
    LostRecords lost,
    TimeProvider clock,
    Action beforeFirst
) : ILogEventSink, IDisposable
{
    // Cleared after use, so that the previous pipeline can be garbage collected.
    private Action? _beforeFirst = beforeFirst;
    private string? _problem;

    public void Emit(LogEvent logEvent)
    {
        _beforeFirst?.Invoke();
        _beforeFirst = null;

        if (TryWrite(logEvent) is not { } problem)
        {
            _problem = null;
            TellOfLoss();
            return;
        }

        lost.Refused();
        if (problem != _problem)
        {
            _problem = problem;
            LoggingLog.CannotBeWritten(new OwnLogger(clock, told => spare?.Emit(told)), problem);
        }

        spare?.Emit(logEvent);
    }

    public void Dispose() => (place as IDisposable)?.Dispose();

    /// <returns>Null if the record was written; otherwise the error message.</returns>
    private string? TryWrite(LogEvent logEvent)
    {
        try
        {
            place.Emit(logEvent);
            return null;
        }
#pragma warning disable CA1031 // The failure is reported. A logging error must never terminate the agent of a primary.
        catch (Exception e)
#pragma warning restore CA1031
        {
            return (e.GetBaseException().Message).TrimEnd('.');
        }
    }

    /// <summary>Logs the number of lost records. If that fails, it is retried after the next record.</summary>
    private void TellOfLoss()
    {
        if (lost.Untold is not (> 0 and var count))
        {
            return;
        }

        LoggingLog.Lost(new OwnLogger(clock, WriteReport), count);

        void WriteReport(LogEvent told)
        {
            if (TryWrite(told) is null)
            {
                lost.Told(count);
            }
        }
    }

    /// <summary>Bypasses the queue, for messages about the log itself.</summary>
    private sealed class OwnLogger(TimeProvider clock, Action<LogEvent> write)
        : RecordLogger(LoggingLog.Category, clock)
    {
        public override bool IsEnabled(LogLevel logLevel) => true;

        protected override void Write(Func<bool, LogEvent> record) => write(record(true));
    }
}
