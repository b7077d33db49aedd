using HaAgent.Configuration.Options;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Sinks.Async;

namespace HaAgent.Logging;

/// <summary>The <c>log</c> settings as a Serilog pipeline: levels, a bounded queue with a thread of its own, and the place where lines go.</summary>
/// <remarks>A reload creates a new one. The old one writes the records that it still has, and ends.</remarks>
internal sealed class LogPipeline : IAsyncLogEventSinkMonitor
{
    private readonly Logger _logger;
    private readonly LostRecords _lost;
    private readonly Lock _gate = new();
    private IAsyncLogEventSinkInspector? _queue;
    private Thread? _ending;
    private volatile bool _isOver;
    private int _writing;

    /// <param name="place">Writes the lines, on the pipeline's own thread. It may block there without an effect on others.</param>
    /// <param name="lost">Counts the records that <paramref name="place"/> could not write.</param>
    /// <param name="after">The pipeline whose last line must be written before the first line of this one; null: none.</param>
    public LogPipeline(
        LogOptions options,
        ITextFormatter format,
        ILogEventSink place,
        LostRecords lost,
        TimeProvider clock,
        LogPipeline? after
    )
    {
        Options = options;
        _lost = lost;
        var spare = options.Directory is null ? null : new StandardErrorSink(format, isSpare: true);
        var delivery = new LogDelivery(place, spare, lost, clock, () => after?.WaitForEnd(Timeout.InfiniteTimeSpan));
        _logger = Levels(options)
            .WriteTo.Async(
                queue => queue.Sink(new HeartbeatFilter(options, delivery)),
                options.MaxQueueSize,
                blockWhenFull: false,
                monitor: this
            )
            .CreateLogger();
        lost.Watch(this);
    }

    public LogOptions Options { get; }

    public Serilog.ILogger Logger => _logger;

    /// <summary>Whether the format has room for the values behind a sentence.</summary>
    public bool WritesFields => Options.IsJson;

    /// <summary>Records that wait to be written.</summary>
    public int QueueLength => _queue?.Count ?? 0;

    /// <summary>Records for which there was no room.</summary>
    public long Dropped => _queue?.DroppedMessagesCount ?? 0;

    void IAsyncLogEventSinkMonitor.StartMonitoring(IAsyncLogEventSinkInspector inspector) => _queue = inspector;

    /// <summary>Its queue can still be read, so records that were dropped before are still counted.</summary>
    void IAsyncLogEventSinkMonitor.StopMonitoring(IAsyncLogEventSinkInspector inspector) { }

    /// <summary>Leaves a record in the queue, or counts it as dropped when there is no room.</summary>
    /// <param name="logger">Of this pipeline.</param>
    /// <returns>False: it takes no more records.</returns>
    public bool TryWrite(Serilog.ILogger logger, LogEvent record)
    {
        Interlocked.Increment(ref _writing);
        try
        {
            if (_isOver)
            {
                return false;
            }

            logger.Write(record);
            return true;
        }
        finally
        {
            Interlocked.Decrement(ref _writing);
        }
    }

    /// <summary>Takes no more records; those that it has are written. Does not wait.</summary>
    public void End()
    {
        lock (_gate)
        {
            if (_ending is null)
            {
                _isOver = true;

                // Serilog waits for the last record. If writing hangs, the caller would hang too.
                _ending = new(WriteTheRest) { IsBackground = true, Name = "log's end" };
                _ending.Start();
            }
        }
    }

    /// <returns>False when it has not written everything in time.</returns>
    public bool WaitForEnd(TimeSpan patience)
    {
        End();
        return _ending!.Join(patience); // set by End
    }

    private void WriteTheRest()
    {
        // Serilog's queue forgets without a word what comes while it is being closed.
        Interlocked.MemoryBarrier();
        SpinWait.SpinUntil(() => Volatile.Read(ref _writing) == 0);
        _logger.Dispose();
        _lost.Ended(this);
    }

    private static LoggerConfiguration Levels(LogOptions options)
    {
        var general = LogRecord.Level(options.Level);
        var configuration = new LoggerConfiguration()
            .MinimumLevel.Is(general > LogEventLevel.Warning ? general : LogEventLevel.Warning) // the framework's own lines are for its developers
            .MinimumLevel.Override("HaAgent", general);
        foreach (var (name, level) in options.Loggers)
        {
            // Names that are unknown here are internal parts of Patroni.
            if (LoggerNames.Category(name) is { } category)
            {
                configuration.MinimumLevel.Override(category, LogRecord.Level(level));
            }
        }

        return configuration;
    }
}
