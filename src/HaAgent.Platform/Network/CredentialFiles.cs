using System.Collections.Concurrent;
using HaAgent.Model.Settings;
using HaAgent.Platform.Threading;
using Microsoft.Extensions.Logging;

namespace HaAgent.Platform.Network;

/// <summary>
/// Remembers the certificate, key, CA, password and token files that this process has loaded, detects their changes,
/// and keeps the last usable content of each. Thread-safe.
/// </summary>
/// <remarks>
/// The content is compared periodically, because tools that renew certificates often send no signal, and inotify would
/// miss a swapped link.
/// </remarks>
public sealed partial class CredentialFiles
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<(SettingFile File, object? Variant), Entry> _entries = new();
    private readonly TaskCompletionSource _firstLoad = new();
    private volatile ILogger? _watchLogger;
    private long _version;
    private long _loadCount;

    /// <summary>The instance of this process.</summary>
    public static CredentialFiles Shared { get; } = new();

    /// <summary>Increases when a file changes. A client that was created earlier should load its files again.</summary>
    public long Version => Interlocked.Read(ref _version);

    /// <summary>Reads a credential. After <see cref="Watch"/>, an unusable one yields the last usable one.</summary>
    /// <param name="variant">The other inputs of the two functions, such as a key file. Compared by value.</param>
    /// <param name="read">Returns the content of the files, which is compared by value.</param>
    /// <param name="parse">Converts changed content. Its second argument is the credential in use, if any.</param>
    /// <returns>A shared object, which must not be changed or disposed.</returns>
    /// <exception cref="ConfigurationException">A function has thrown it, and there is no fallback.</exception>
    public T Load<TContent, T>(SettingFile file, object? variant, Func<TContent> read, Func<TContent, T?, T> parse)
        where TContent : notnull
        where T : class
    {
        var entry = _entries.GetOrAdd((file, variant), _ => new Entry(
            () => read(),
            (content, old) => parse((TContent)content, (T?)old)
        ));
        _firstLoad.TrySetResult();
        lock (entry.Lock)
        {
            entry.LastLoad = Interlocked.Increment(ref _loadCount);
            Refresh(entry);
            if (entry.Error is { } error && (entry.Value is null || _watchLogger is null))
            {
                throw error;
            }

            // Log here and not during the poll, which also covers files that the settings no longer name.
            if (entry.HasUnloggedChange && _watchLogger is { } logger)
            {
                entry.HasUnloggedChange = false;
                LogChange(logger, file, entry.Error);
            }

            return (T)entry.Value!; // An entry without an error has a value.
        }
    }

    /// <summary>Returns the credential from a file that is in use, and why the file's present content is not.</summary>
    /// <returns>Two nulls if no credential of this type has been loaded from the file.</returns>
    public (T? InUse, string? Problem) Inspect<T>(string path)
        where T : class
    {
        var entries = _entries.Where(pair => pair.Key.File.Path == path && pair.Value.Value is T);
        if (entries.Select(pair => pair.Value).MaxBy(entry => entry.LastLoad) is not { } latest)
        {
            return default;
        }

        lock (latest.Lock)
        {
            Refresh(latest);
            return ((T?)latest.Value, latest.Error?.Message);
        }
    }

    /// <summary>Polls the files until the result is disposed.</summary>
    /// <param name="onChange">Called on the thread pool after <see cref="Version"/> has increased.</param>
    public IDisposable Watch(TimeProvider clock, ILogger logger, Action? onChange = null)
    {
        _watchLogger = logger;
        var timer = new PeriodicTimer(PollInterval, clock);
        _ = PollAsync(timer, logger, onChange).Observe("watching the credential files", logger);
        return timer;
    }

    private async Task PollAsync(PeriodicTimer timer, ILogger logger, Action? onChange)
    {
        // A process without credential files needs no wake-ups.
        timer.Period = Timeout.InfiniteTimeSpan;
        await _firstLoad.Task.ConfigureAwait(false);
        timer.Period = PollInterval;
        long reported = 0;
        while (await timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            foreach (var ((file, _), entry) in _entries)
            {
                TryStep($"reading {file.Path}", () => Refresh(entry));
            }

            var version = Version;
            if (reported != version && TryStep("reloading the changed credentials", onChange))
            {
                reported = version;
            }
        }

        // A failed step is repeated at the next poll, and must not keep the other files from being reloaded.
        bool TryStep(string activity, Action? step)
        {
            try
            {
                step?.Invoke();
                return true;
            }
            catch (Exception e)
            {
                BackgroundTask.Report(e, activity, logger);
                return false;
            }
        }
    }

    private void Refresh(Entry entry)
    {
        lock (entry.Lock)
        {
            var before = (entry.Value, entry.Error?.Message);
            entry.Read();
            if (before is not (null, null) && before != (entry.Value, entry.Error?.Message))
            {
                entry.HasUnloggedChange = true;
                Interlocked.Increment(ref _version);
            }
        }
    }

    private static void LogChange(ILogger logger, SettingFile file, ConfigurationException? error)
    {
        if (error is null)
        {
            LogReread(logger, file.Setting, file.Path);
            return;
        }

        LogUnusable(logger, error.Message);
    }

    [LoggerMessage(EventId = 6940, Level = LogLevel.Information, Message = "Loaded the changed {Setting} from {Path}")]
    private static partial void LogReread(ILogger logger, string setting, string path);

    [LoggerMessage(
        EventId = 6941,
        Level = LogLevel.Warning,
        Message = "A changed file is unusable, so its previous content stays in use: {Problem}"
    )]
    private static partial void LogUnusable(ILogger logger, string problem);

    private sealed class Entry(Func<object> read, Func<object, object?, object> parse)
    {
        private object? _content;

        public Lock Lock { get; } = new();
        public object? Value { get; private set; }
        public ConfigurationException? Error { get; private set; }
        public bool HasUnloggedChange { get; set; }
        public long LastLoad { get; set; }

        /// <summary>Rejected content is parsed each time, because a certificate may have become valid.</summary>
        public void Read()
        {
            try
            {
                var content = read();
                Value = content.Equals(_content) ? Value : parse(content, Value);
                _content = content;
                Error = null;
            }
            catch (ConfigurationException e)
            {
                Error = e;
            }
        }
    }
}
