using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>Gives records of one category to the current pipeline.</summary>
internal sealed class CategoryLogger(string category, TimeProvider clock, Func<LogPipeline> pipeline)
    : RecordLogger(category, clock)
{
    private volatile Known? _known;

    public override bool IsEnabled(LogLevel logLevel) =>
        logLevel != LogLevel.None && InForce().Logger.IsEnabled(LogRecord.Level(logLevel));

    protected override void Write(Func<bool, LogEvent> record)
    {
        Known inForce;
        do
        {
            inForce = InForce();
        } while (!inForce.Of.TryWrite(inForce.Logger, record(inForce.Of.WritesFields)) && inForce.Of != pipeline()); // a reload has put another there
    }

    private Known InForce()
    {
        var inForce = pipeline();
        if (_known is { } known && ReferenceEquals(known.Of, inForce))
        {
            return known;
        }

        return _known = new(inForce, inForce.Logger.ForContext(Constants.SourceContextPropertyName, Category));
    }

    private sealed record Known(LogPipeline Of, Serilog.ILogger Logger);
}
