using System.Collections.Concurrent;
using HaAgent.Configuration.Options;
using Serilog.Core;
using Serilog.Formatting;

namespace HaAgent.Logging;

/// <summary>The log. Callers put a record into a queue of limited length and continue; one separate thread writes.</summary>
/// <remarks>
/// If writing blocks (a full pipe to the journal, a hung disk), only that thread stops. The queue fills up, further records are dropped and
/// counted, and the count is logged when writing works again.
/// </remarks>
internal sealed class AgentLog : ILoggerFactory, ILoggerProvider
{
    private readonly ConcurrentDictionary<string, CategoryLogger> _loggers = new();
    private readonly LostRecords _lost = new();
    private readonly TimeProvider _clock;
    private readonly Func<LogOptions, ITextFormatter, ILogEventSink> _placeFor;
    private readonly Lock _change = new();
    private readonly List<LogPipeline> _ended = [];
    private volatile LogPipeline _pipeline;
    private bool _isClosed;

    /// <param name="placeFor">Where lines go; null: a file in the directory of the options, else standard error.</param>
    public AgentLog(
        LogOptions options,
        TimeProvider clock,
        Func<LogOptions, ITextFormatter, ILogEventSink>? placeFor = null
    )
    {
        _clock = clock;
        _placeFor = placeFor
            ?? (
                (by, format) =>
                    by.Directory is null ? new StandardErrorSink(format, isSpare: false) : new LogFile(by, format, Tell)
            );
        _pipeline = Build(options, after: null, out var warning);
        Tell(warning);
    }

    /// <summary>Records waiting to be written.</summary>
    public int QueueLength => _pipeline.QueueLength;

    /// <summary>Records that were not written since the start.</summary>
    public long RecordsLost => _lost.Count;

    public ILogger CreateLogger(string categoryName) =>
        _loggers.GetOrAdd(categoryName, name => new(name, _clock, () => _pipeline));

    public void AddProvider(ILoggerProvider provider) =>
        throw new NotSupportedException("There is one log; give its place to the constructor.");

    /// <summary>Applies the settings of a reload.</summary>
    /// <remarks>
    /// The file is opened again, even if nothing has changed. If the directory is the same, the new thread first waits for the last line of the
    /// old one, because two threads in one file would overwrite each other's lines.
    /// write over each other's lines.
    /// </remarks>
    public void Apply(LogOptions options)
    {
        string? warning;
        LogOptions before;
        lock (_change)
        {
            var last = _pipeline;
            before = last.Options;
            _pipeline = Build(options, options.Directory == before.Directory ? last : null, out warning); // if this fails, the old one stays in use
            last.End();
            _ended.RemoveAll(pipeline => pipeline.WaitForEnd(TimeSpan.Zero));
            _ended.Add(last);
        }

        Tell(warning);
        foreach (var notice in options.Notices.Except(before.Notices))
        {
            Tell(notice);
        }
    }

    /// <summary>Takes no more records, and waits for all that came so far to be written.</summary>
    /// <returns>False when some records could not be written in time: the log is not complete.</returns>
    public bool Close(TimeSpan patience)
    {
        _isClosed = true;
        List<LogPipeline> all;
        lock (_change)
        {
            all = [_pipeline, .. _ended];
        }

        var began = _clock.GetTimestamp();
        return all.TrueForAll(pipeline =>
        {
            var left = patience - _clock.GetElapsedTime(began);
            return pipeline.WaitForEnd(left > TimeSpan.Zero ? left : TimeSpan.Zero);
        });
    }

    /// <summary>Writing may hang for ever. So the thread is a background thread, and the objects that it uses are not disposed.</summary>
    public void Dispose()
    {
        if (!_isClosed)
        {
            Close(TimeSpan.FromSeconds(1));
        }
    }

    private LogPipeline Build(LogOptions options, LogPipeline? after, out string? warning)
    {
        var format = RecordFormat.Compile(options, out warning);
        return new(options, format, _placeFor(options, format), _lost, _clock, after);
    }

    private void Tell(string? notice)
    {
        if (notice is not null)
        {
            LoggingLog.Notice(CreateLogger(LoggingLog.Category), notice);
        }
    }
}
