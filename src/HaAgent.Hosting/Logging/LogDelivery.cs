using HaAgent.Model.Values;
using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// Writes log records to the sink, and reports write errors and lost records. Used only by the thread that writes the
/// log.
/// </summary>
/// <param name="sink">The main sink, which throws if it cannot write a record.</param>
/// <param name="fallbackSink">Receives the records that the main sink could not write; null discards them.</param>
/// <param name="waitBeforeFirstWrite">Blocks until the previous log pipeline, if any, has finished writing.</param>
internal sealed class LogDelivery(
    ILogEventSink sink,
    ILogEventSink? fallbackSink,
    LostRecordCounter lost,
    TimeProvider clock,
    Action waitBeforeFirstWrite
) : ILogEventSink, IDisposable
{
    private readonly RepeatFilter _problems = new();

    // Cleared after use, because the delegate keeps the previous pipeline from being garbage collected.
    private Action? _waitBeforeFirstWrite = waitBeforeFirstWrite;

    public void Emit(LogEvent logEvent)
    {
        _waitBeforeFirstWrite?.Invoke();
        _waitBeforeFirstWrite = null;

        if (Write(logEvent) is not { } problem)
        {
            _problems.Clear();
            ReportLostRecords();
            return;
        }

        lost.CountWriteFailure();
        if (_problems.IsNew(problem.Text))
        {
            LoggingLog.WriteFailed(CreateDirectLogger(report => fallbackSink?.Emit(report)), problem.Text);
        }

        fallbackSink?.Emit(logEvent);
    }

    public void Dispose() => (sink as IDisposable)?.Dispose();

    /// <returns>Null if the record was written; otherwise the error message.</returns>
    private ErrorMessage? Write(LogEvent logEvent)
    {
        try
        {
            sink.Emit(logEvent);
            return null;
        }
        catch (Exception e)
        {
            // The failure is reported. A logging error must never terminate the agent.
            return e.GetBaseException().Message.TrimEnd('.');
        }
    }

    /// <summary>
    /// Logs the number of lost records. If that report cannot be written, it is retried after the next record.
    /// </summary>
    private void ReportLostRecords()
    {
        var count = lost.UnreportedCount;
        if (count <= 0)
        {
            return;
        }

        LoggingLog.RecordsLost(CreateDirectLogger(WriteReport), count);

        void WriteReport(LogEvent report)
        {
            if (Write(report) is null)
            {
                lost.MarkReported(count);
            }
        }
    }

    /// <summary>Returns a logger that bypasses the queue, for messages about the log itself.</summary>
    private ILogger CreateDirectLogger(Action<LogEvent> write) =>
        LogRecord.CreateLogger(LoggingLog.Category, clock, write);
}
