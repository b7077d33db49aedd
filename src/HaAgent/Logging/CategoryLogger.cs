using Serilog.Core;
using Serilog.Events;

namespace HaAgent.Logging;

/// <summary>Passes the records of one category to the current pipeline.</summary>
internal sealed class CategoryLogger(string category, TimeProvider clock, Func<LogPipeline> getPipeline)
    : RecordLogger(category, clock)
{
    private volatile Binding? _binding;

    public override bool IsEnabled(LogLevel logLevel) =>
        logLevel != LogLevel.None && GetBinding().Logger.IsEnabled(LogRecord.ToSerilogLevel(logLevel));

    protected override void Write(Func<bool, LogEvent> createRecord)
    {
        // Retry if a reload has replaced the pipeline in the meantime.
        Binding current;
        do
        {
            current = GetBinding();
        } while (
            !current.Pipeline.TryWrite(current.Logger, createRecord(current.Pipeline.WritesFields))
            && current.Pipeline != getPipeline()
        );
    }

    private Binding GetBinding()
    {
        var current = getPipeline();
        if (_binding is { } binding && ReferenceEquals(binding.Pipeline, current))
        {
            return binding;
        }

        return _binding = new Binding(
            current,
            current.Logger.ForContext(Constants.SourceContextPropertyName, Category)
        );
    }

    private sealed record Binding(LogPipeline Pipeline, Serilog.ILogger Logger);
}
