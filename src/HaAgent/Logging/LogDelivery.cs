using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>Writes records to their place, and logs how many were lost. Only the pipeline's thread uses it.</summary>
/// <param name="place">Throws when it does not take a record.</param>
/// <param name="spare">Where records go that could not be written to the place; null: nowhere.</param>
/// <param name="beforeFirst">Returns when the first record may be written.</param>
internal sealed class LogDelivery(
    ILogEventSink place,
    ILogEventSink? spare,
    LostRecords lost,
    TimeProvider clock,
    Action beforeFirst
) : ILogEventSink, IDisposable
{
    private Action? _beforeFirst = beforeFirst; // set to null afterwards, because it refers to the previous pipeline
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

    /// <returns>Null when it is written; otherwise the reason.</returns>
    private string? TryWrite(LogEvent logEvent)
    {
        try
        {
            place.Emit(logEvent);
            return null;
        }
#pragma warning disable CA1031 // The failure is logged and counted. A problem of the log must never end the agent of a primary.
        catch (Exception e)
#pragma warning restore CA1031
        {
            return (e.GetBaseException().Message).TrimEnd('.');
        }
    }

    /// <summary>Again after the next record, when the place does not take it.</summary>
    private void TellOfLoss()
    {
        if (lost.Untold is not (> 0 and var count))
        {
            return;
        }

        LoggingLog.Lost(new OwnLogger(clock, told =>
            {
                if (TryWrite(told) is null)
                {
                    lost.Told(count);
                }
            }), count);
    }

    /// <summary>Messages about the log itself do not go through the queue.</summary>
    private sealed class OwnLogger(TimeProvider clock, Action<LogEvent> write)
        : RecordLogger(LoggingLog.Category, clock)
    {
        public override bool IsEnabled(LogLevel logLevel) => true;

        protected override void Write(Func<bool, LogEvent> record) => write(record(true));
    }
}
