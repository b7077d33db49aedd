using HaAgent.Configuration.Options;
using Serilog.Core;
using Serilog.Events;
using Serilog.Extensions.Logging;
using Serilog.Formatting;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// The agent's logger factory. Callers add records to a bounded queue without blocking, and a dedicated thread writes
/// them.
/// </summary>
/// <remarks>
/// If a write hangs, for example on a full journal pipe or a hung disk, only that thread is blocked. Once the queue is
/// full, further records are dropped and counted. The count is logged when writing resumes.
/// </remarks>
internal sealed class AgentLog : ILoggerFactory, ILoggerProvider, ILogStatistics
{
    private readonly Dictionary<string, (ILogger Logger, LoggingLevelSwitch Level)> _categories = [];
    private readonly LostRecordCounter _lost = new();
    private readonly TimeProvider _clock;
    private readonly Func<LogOptions, ITextFormatter, ILogEventSink> _createSink;
    private readonly Lock _lock = new();
    private readonly List<LogPipeline> _retiredPipelines = [];
    private volatile LogPipeline _pipeline;
    private bool _isClosed;

    /// <param name="createSink">
    /// Creates the sink. The default is a file in <c>log.dir</c> if that is set, and otherwise standard error.
    /// </param>
    public AgentLog(
        LogOptions options,
        TimeProvider clock,
        Func<LogOptions, ITextFormatter, ILogEventSink>? createSink = null
    )
    {
        _clock = clock;
        _createSink = createSink ?? CreateDefaultSink;
        _pipeline = BuildPipeline(options, predecessor: null, out var warning);
        LogNotice(warning);
    }

    /// <summary>The number of records waiting to be written.</summary>
    public int QueueLength => _pipeline.QueueLength;

    /// <summary>The number of records that could not be written since the agent started.</summary>
    public long RecordsLost => _lost.Count;

    public RecentLogRecords Recent { get; } = new();

    public ILogger CreateLogger(string categoryName)
    {
        lock (_lock)
        {
            if (!_categories.TryGetValue(categoryName, out var category))
            {
                var level = new LoggingLevelSwitch(FindLevel(categoryName));
                category = (LogRecord.CreateLogger(categoryName, _clock, Enqueue, level), level);
                _categories.Add(categoryName, category);
            }

            return category.Logger;
        }
    }

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("AgentLog does not support providers; pass a sink to its constructor.");

    /// <summary>Applies reloaded settings.</summary>
    /// <remarks>
    /// The log file is always reopened. If <c>log.dir</c> is unchanged, the new writer thread first waits for the old
    /// one to finish, because two threads writing to one file would overwrite each other's lines.
    /// </remarks>
    public void Apply(LogOptions options)
    {
        string? warning;
        lock (_lock)
        {
            var previous = _pipeline;
            var predecessor = options.Directory == previous.Options.Directory ? previous : null;
            try
            {
                _pipeline = BuildPipeline(options, predecessor, out warning);
            }
            catch (TaskSchedulerException)
            {
                LogNotice(
                    "The log keeps its file and its settings, because the limit on processes is reached. Reload again later"
                );
                return;
            }

            foreach (var (name, category) in _categories)
            {
                category.Level.MinimumLevel = FindLevel(name);
            }

            previous.BeginClose();
            _retiredPipelines.RemoveAll(pipeline => pipeline.CloseAndWait(TimeSpan.Zero));
            _retiredPipelines.Add(previous);
        }

        LogNotice(warning);
    }

    /// <summary>Stops accepting records, and waits until the queued records are written.</summary>
    /// <returns>False if some records were not written within the timeout.</returns>
    public bool Close(TimeSpan timeout)
    {
        _isClosed = true;
        List<LogPipeline> all;
        lock (_lock)
        {
            all = [_pipeline, .. _retiredPipelines];
        }

        var startedAt = _clock.GetTimestamp();
        return all.TrueForAll(pipeline =>
        {
            var remaining = timeout - _clock.GetElapsedTime(startedAt);
            return pipeline.CloseAndWait(remaining > TimeSpan.Zero ? remaining : TimeSpan.Zero);
        });
    }

    /// <summary>
    /// Closes the log, waiting at most one second. A write can hang forever, so the writer is a background thread, and
    /// this method does not dispose the objects that the writer may still be using.
    /// </summary>
    public void Dispose()
    {
        if (!_isClosed)
        {
            Close(TimeSpan.FromSeconds(1));
        }
    }

    private LogEventLevel FindLevel(string category) =>
        LevelConvert.ToSerilogLevel(LoggerNames.FindLevel(_pipeline.Options, category));

    private void Enqueue(LogEvent record)
    {
        Recent.Add(record);

        // Retry if a reload has replaced the pipeline in the meantime.
        LogPipeline pipeline;
        do
        {
            pipeline = _pipeline;
        } while (!pipeline.TryWrite(record) && pipeline != _pipeline);
    }

    private ILogEventSink CreateDefaultSink(LogOptions options, ITextFormatter format) =>
        options.Directory is null
            ? new StandardErrorSink(format, isFallback: false)
            : new LogFile(options, format, LogNotice);

    private LogPipeline BuildPipeline(LogOptions options, LogPipeline? predecessor, out string? warning)
    {
        var format = RecordFormat.Compile(options, out warning);
        return new LogPipeline(options, format, _createSink(options, format), _lost, _clock, predecessor);
    }

    private void LogNotice(string? notice)
    {
        if (notice is not null)
        {
            LoggingLog.Notice(CreateLogger(LoggingLog.Category), notice);
        }
    }
}
