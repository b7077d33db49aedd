using System.Text;
using System.Text.Json;
using HaAgent.Diagnostics.Events;
using HaAgent.Model.Events;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Threading;
using HaAgent.Postgres.Server.Persistence;

namespace HaAgent.Hosting.Events;

/// <summary>The events of this member, bounded in size. Thread-safe, and no method waits for the disk.</summary>
/// <remarks>
/// Readers are served from memory. A thread that exists only while there is work loads the file and saves new events,
/// so a full or hung disk affects nothing but the persistence of the journal.
/// </remarks>
internal sealed class EventJournal(EventJournalFile file, TimeProvider clock, ILogger logger) : IDisposable
{
    /// <summary>The estimated size of a page without its events, in bytes.</summary>
    private const int PageOverhead = 256;

    private static readonly TimeSpan SlowDiskThreshold = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    private readonly Lock _lock = new();
    private readonly List<Entry> _entries = [];

    /// <summary>
    /// Starts at the current time, so that a cursor from an earlier process is older than every entry.
    /// </summary>
    private long _lastSequence = clock.GetUtcNow().ToUnixTimeMilliseconds() * TimeSpan.MicrosecondsPerMillisecond;

    private int _maxSize;
    private bool _isLoaded;
    private bool _needsRewrite;
    private long _savedSequence;
    private long _fileLength;
    private string? _loadProblem;
    private string? _writeProblem;
    private Instant _diskBusySince;

    /// <summary>Not null while the thread for the disk exists. It completes when that thread ends.</summary>
    private TaskCompletionSource? _diskWork;
    private ITimer? _retry;

    /// <summary>Why the journal is incomplete or is not being saved; null if it is intact or disabled.</summary>
    public string? Fault
    {
        get
        {
            lock (_lock)
            {
                return _maxSize == 0 ? null : DescribeProblem();
            }
        }
    }

    /// <summary>Sets the limit in bytes. The first limit other than 0 starts the loading of the file.</summary>
    public void SetMaxSize(int maxSize)
    {
        lock (_lock)
        {
            _maxSize = maxSize;
            Trim();
            StartDiskWork();
        }
    }

    /// <summary>Adds an event whose texts are printable.</summary>
    public void Add(ClusterEvent entry)
    {
        var line = JsonSerializer.SerializeToUtf8Bytes(entry, EventJson.Default.ClusterEvent);
        lock (_lock)
        {
            if (_maxSize > 0)
            {
                _entries.Add(new Entry(++_lastSequence, entry, line));
                Trim();
                StartDiskWork();
            }
        }
    }

    /// <summary>Returns the JSON of an <see cref="EventPage"/>.</summary>
    public byte[] Read(EventQuery query)
    {
        Entry[] selected;
        long cursor;
        string? problem;
        lock (_lock)
        {
            // A cursor from the future belongs to an earlier process, whose clock was ahead.
            var after = query.After <= _lastSequence ? query.After : 0;
            selected =
            [
                .. _entries.Where(entry => entry.Sequence > after && entry.Matches(query)).TakeLast(query.Limit),
            ];
            cursor = _lastSequence;
            problem = DescribeProblem();
        }

        return RenderPage(selected, cursor, problem);
    }

    /// <summary>Completes when all events have been saved, or the attempt has failed.</summary>
    public Task FlushAsync()
    {
        lock (_lock)
        {
            StartDiskWork();
            return _diskWork?.Task ?? Task.CompletedTask;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _maxSize = 0;
            _retry?.Dispose();
        }
    }

    private static byte[] RenderPage(Entry[] selected, long cursor, string? problem)
    {
        using var body = new MemoryStream(selected.Sum(entry => entry.Size) + PageOverhead);
        using (var writer = new Utf8JsonWriter(body))
        {
            writer.WriteStartObject();
            writer.WriteNumber("cursor", cursor);
            writer.WriteStartArray("events");
            Array.ForEach(selected, entry => writer.WriteRawValue(entry.Line, skipInputValidation: true));
            writer.WriteEndArray();
            if (problem is not null)
            {
                writer.WriteString("problem", problem);
            }

            writer.WriteEndObject();
        }

        return body.ToArray();
    }

    private string? DescribeProblem()
    {
        if (_maxSize == 0)
        {
            return "the journal is disabled, because haagent.events.max_size is 0";
        }

        if (_diskWork is not null && Instant.Now(clock) > _diskBusySince + SlowDiskThreshold)
        {
            var consequence = _isLoaded ? "new events are kept only in memory" : "earlier events are missing";
            return $"the disk of {file.Location} does not respond, so {consequence}";
        }

        return _writeProblem ?? _loadProblem;
    }

    /// <summary>
    /// Shrinks a full journal to three quarters of its limit, so that the file is rarely rewritten. Leader changes may
    /// keep half of the limit, so that a flood of other events cannot displace them.
    /// </summary>
    private void Trim()
    {
        var size = _entries.Sum(entry => entry.Size);
        if (size <= _maxSize)
        {
            return;
        }

        var targetSize = _maxSize / 4 * 3;
        var keptLongerLimit = _maxSize / 2;
        var keptLongerSize = _entries.Where(entry => entry.IsKeptLonger).Sum(entry => entry.Size);
        _needsRewrite = true;
        _entries.RemoveAll(entry =>
        {
            var isProtected = entry.IsKeptLonger && keptLongerSize <= keptLongerLimit;
            if (size <= targetSize || isProtected)
            {
                return false;
            }

            size -= entry.Size;
            keptLongerSize -= entry.IsKeptLonger ? entry.Size : 0;
            return true;
        });
        // A journal that is enabled again must not replace the file with its empty memory.
        _isLoaded &= _maxSize > 0;
    }

    private bool HasDiskWork =>
        _maxSize > 0 && (!_isLoaded || _needsRewrite || _entries.Exists(entry => entry.Sequence > _savedSequence));

    private void StartDiskWork()
    {
        if (_diskWork is null && HasDiskWork)
        {
            _diskWork = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _diskBusySince = Instant.Now(clock);

            // The caller may be the HA loop just before a fence, and Thread.Start waits until the new thread runs.
            _ = Task.Run(() => BlockingWork.RunAsync(DoDiskWork)).Observe("saving the events", logger);
        }
    }

    private void DoDiskWork()
    {
        var hasFailed = false;
        while (TakeDiskWork(hasFailed) is { } work)
        {
            try
            {
                work();
            }
            catch (Exception e)
            {
                hasFailed = true;
                OnDiskFailure(e.Message);
            }
        }
    }

    private Action? TakeDiskWork(bool hasFailed)
    {
        lock (_lock)
        {
            _diskBusySince = Instant.Now(clock);
            if (!hasFailed && HasDiskWork)
            {
                return _isLoaded ? Save : Load;
            }

            _diskWork?.SetResult();
            _diskWork = null;
            return null;
        }
    }

    private void OnDiskFailure(string cause)
    {
        lock (_lock)
        {
            var access = _isLoaded ? "written" : "read";
            var problem = $"{file.Location} cannot be {access}, so events are kept only in memory: {cause}";
            if (_writeProblem is null)
            {
                JournalLog.JournalProblem(logger, problem);
            }

            // The file may end with a part of a line now.
            _writeProblem = problem;
            _needsRewrite = true;
            _retry?.Dispose();
            _retry = clock.CreateTimer(_ => FlushAsync(), state: null, RetryInterval, Timeout.InfiniteTimeSpan);
        }
    }

    private void Load()
    {
        var text = file.Read();
        var lines = text.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var events = lines
            .Select(line => JsonInput.Deserialize(line, EventJson.Default.ClusterEvent)?.ToPrintable())
            .OfType<ClusterEvent>()
            .Select(entry =>
                (Event: entry, Line: JsonSerializer.SerializeToUtf8Bytes(entry, EventJson.Default.ClusterEvent))
            )
            .ToList();
        var damagedCount = lines.Length - events.Count;
        if (damagedCount > 0)
        {
            file.TryKeepCopy();
        }

        lock (_lock)
        {
            var unsaved = _entries.ToList();
            _entries.Clear();
            _entries.AddRange(events.Select(entry => new Entry(++_lastSequence, entry.Event, entry.Line)));
            _savedSequence = _lastSequence;
            _entries.AddRange(unsaved.Select(entry => entry with { Sequence = ++_lastSequence }));
            _isLoaded = true;
            _fileLength = Encoding.UTF8.GetByteCount(text);
            _needsRewrite |= damagedCount > 0 || text is [.., not '\n'];
            Trim();
            if (damagedCount > 0)
            {
                var subject = damagedCount == 1 ? "line was" : "lines were";
                _loadProblem = $"{file.Location} was corrupt; {damagedCount} damaged {subject} skipped";
                JournalLog.JournalProblem(logger, _loadProblem);
            }
        }
    }

    private void Save()
    {
        Entry[] entries;
        bool isRewrite;
        lock (_lock)
        {
            if (!_isLoaded)
            {
                return;
            }

            isRewrite = _needsRewrite;
            _needsRewrite = false;
            entries = [.. _entries.Where(entry => isRewrite || entry.Sequence > _savedSequence)];
            _savedSequence = _lastSequence;
        }

        var text = string.Concat(entries.Select(entry => Encoding.UTF8.GetString(entry.Line) + "\n"));
        if (isRewrite)
        {
            file.Replace(text);
        }

        var isSaved = isRewrite || file.TryAppend(text, _fileLength);
        lock (_lock)
        {
            _fileLength = (isRewrite ? 0 : _fileLength) + entries.Sum(entry => entry.Size);
            _needsRewrite |= !isSaved;
            if (isSaved && _writeProblem is not null)
            {
                _writeProblem = null;
                JournalLog.JournalRecovered(logger, file.Location);
            }
        }
    }

    /// <summary>Keeps an event as its line of JSON, which is its most compact form.</summary>
    private sealed record Entry(long Sequence, string Id, DateTimeOffset Time, string Kind, byte[] Line)
    {
        public Entry(long sequence, ClusterEvent entry, byte[] line)
            : this(sequence, entry.Id, entry.Time, entry.Kind, line) { }

        public bool IsKeptLonger => Kind is EventKinds.LeaderChange or EventKinds.EarlyTakeover;

        public int Size => Line.Length + 1;

        public bool Matches(EventQuery query) =>
            Time >= query.Since && (query.Id ?? Id) == Id && (query.Kind ?? Kind) == Kind;
    }
}
