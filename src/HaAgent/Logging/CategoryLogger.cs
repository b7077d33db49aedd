using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>Passes the records of one category to the current pipeline.</summary>
internal sealed class CategoryLogger(string category, TimeProvider clock, Func<LogPipeline> pipeline)
    : RecordLogger(category, clock)
{
    private volatile Known? _known;

    public override bool IsEnabled(LogLevel logLevel) =>
        logLevel != LogLevel.None && InForce().Logger.IsEnabled(LogRecord.Level(logLevel));

    protected override void Write(Func<bool, LogEvent> record)
    {
        // Retry if a reload has replaced the pipeline in the meantime.
        Known inForce;
        do
        {
            inForce = InForce();
        } while (!inForce.Of.TryWrite(inForce.Logger, record(inForce.Of.WritesFields)) && inForce.Of != pipeline());
    }

    private Known InForce()
    {
        var inForce = pipeline();
        if (_known is { } known && ReferenceEquals(known.Of, inForce))
        {
            return known;
        }

        return _known = new Known(inForce, inForce.Logger.ForContext(Constants.SourceContextPropertyName, Category));
    }

    private sealed record Known(LogPipeline Of, Serilog.ILogger Logger);
}
