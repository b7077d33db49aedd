using HaAgent.Configuration.Options;
using HaAgent.Platform.Linux;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Sinks.Async;

namespace HaAgent.Hosting.Logging;

/// <summary>
/// The Serilog pipeline for one version of the <c>log</c> settings: a bounded queue with a writer thread, and a
/// sink.
/// </summary>
/// <remarks>A reload creates a new pipeline. The old one writes its remaining records and closes.</remarks>
internal sealed class LogPipeline : IAsyncLogEventSinkMonitor
{
    private readonly Logger _logger;
    private readonly LostRecordCounter _lost;
    private readonly Lock _lock = new();
    private IAsyncLogEventSinkInspector? _queue;
    private Task? _drain;
    private volatile bool _isClosed;
    private int _enqueuesInProgress;

    /// <param name="sink">Called on the writer thread, where it may block without affecting other threads.</param>
    /// <param name="lost">Counts the records that <paramref name="sink"/> could not write.</param>
    /// <param name="predecessor">The pipeline that must finish writing before this one starts; null if none.</param>
    public LogPipeline(
        LogOptions options,
        ITextFormatter format,
        ILogEventSink sink,
        LostRecordCounter lost,
        TimeProvider clock,
        LogPipeline? predecessor
    )
    {
        Options = options;
        _lost = lost;
        var fallbackSink = options.Directory is null ? null : new StandardErrorSink(format, isFallback: true);
        var delivery = new LogDelivery(sink, fallbackSink, lost, clock, () =>
            predecessor?.CloseAndWait(Timeout.InfiniteTimeSpan)
        );
        _logger = new LoggerConfiguration()
            .MinimumLevel.Is(LevelAlias.Minimum)
            .WriteTo.Async(
                queue => queue.Sink(new HeartbeatFilter(options, delivery)),
                options.MaxQueueSize,
                blockWhenFull: false,
                monitor: this
            )
            .CreateLogger();
        lost.Register(this);
    }

    public LogOptions Options { get; }

    /// <summary>The number of records waiting to be written.</summary>
    public int QueueLength => _queue?.Count ?? 0;

    /// <summary>The number of records dropped because the queue was full.</summary>
    public long DroppedCount => _queue?.DroppedMessagesCount ?? 0;

    void IAsyncLogEventSinkMonitor.StartMonitoring(IAsyncLogEventSinkInspector inspector) => _queue = inspector;

    /// <summary>Does nothing. The inspector is kept, so that the number of dropped records stays readable.</summary>
    void IAsyncLogEventSinkMonitor.StopMonitoring(IAsyncLogEventSinkInspector inspector) { }

    /// <summary>Queues a record, or counts it as dropped if the queue is full.</summary>
    /// <returns>False if the pipeline is closed.</returns>
    public bool TryWrite(LogEvent record)
    {
        Interlocked.Increment(ref _enqueuesInProgress);
        try
        {
            if (_isClosed)
            {
                return false;
            }

            _logger.Write(record);
            return true;
        }
        finally
        {
            Interlocked.Decrement(ref _enqueuesInProgress);
        }
    }

    /// <summary>Stops accepting records, and writes the queued ones in the background.</summary>
    public void BeginClose()
    {
        lock (_lock)
        {
            _isClosed = true;

            // Disposing the logger waits for the last record, which would block the caller if writing hangs.
            _drain ??= BlockingWork.RunAsync(Drain);
        }
    }

    /// <returns>False if the queued records were not written within the timeout.</returns>
    public bool CloseAndWait(TimeSpan timeout)
    {
        BeginClose();
        return _drain!.Wait(timeout); // Set by the call above.
    }

    private void Drain()
    {
        // Serilog discards records that arrive while its queue is closing, so first wait for the threads that are in
        // TryWrite.
        Interlocked.MemoryBarrier();
        SpinWait.SpinUntil(() => Volatile.Read(ref _enqueuesInProgress) == 0);
        _logger.Dispose();
        _lost.Unregister(this);
    }
}
