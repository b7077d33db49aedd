using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.Threading;

namespace HaAgent.Hosting.Scripts;

/// <summary>
/// Runs callback scripts sequentially, in the order of their events. A pending callback is dropped if a later event
/// makes it obsolete.
/// </summary>
/// <param name="kill">Kills a process tree; null uses SIGKILL.</param>
/// <remarks>
/// <c>on_reload</c> is queued separately. An <c>on_reload</c> script does not start while other callbacks are running
/// or pending, and it never delays another callback. If a script has timed out and cannot be killed, the later
/// callbacks wait until that script exits, so they run late but are not lost.
/// </remarks>
internal sealed class CallbackQueue(TimeProvider clock, ILogger logger, Action<Process>? kill = null)
{
    private readonly ScriptRunner _runner = new(clock, logger, kill);
    private readonly ScriptRunner _reloadRunner = new(clock, logger, kill);
    private readonly Lock _lock = new();
    private readonly List<Entry> _pending = [];
    private Entry? _pendingReload;
    private Task? _worker;
    private Task? _reloadWorker;

    private sealed record Entry(Callback Callback, ImmutableArray<string> Command, TimeSpan Timeout);

    /// <summary>Whether a callback is running or pending.</summary>
    public bool IsBusy
    {
        get
        {
            lock (_lock)
            {
                return _worker is not null || _reloadWorker is not null;
            }
        }
    }

    public void Enqueue(Callback callback, ImmutableArray<string> command, TimeSpan timeout)
    {
        var entry = command.IsEmpty ? null : new Entry(callback, command, timeout);
        lock (_lock)
        {
            if (callback.Kind == CallbackKind.OnReload)
            {
                _pendingReload = entry ?? _pendingReload; // One pending on_reload covers all earlier reloads.
                _reloadWorker ??= _pendingReload is null
                    ? null
                    : RunPendingReloadAsync().Observe("running on_reload", logger);
                return;
            }

            if (!callback.ReportsRunningPrimary)
            {
                Drop(pending => pending.Callback.ReportsRunningPrimary);
            }

            // Drop a pending on_reload that disagrees with the new callback about whether the server is a primary. The
            // on_reload would run after the new callback, and report a role that the server no longer has.
            if (
                _pendingReload is { Callback: var reload }
                && (reload.Role == PostgresRole.Primary) != callback.ReportsRunningPrimary
            )
            {
                ScriptLog.CallbackObsolete(logger, reload.ToString());
                _pendingReload = null;
            }

            if (entry is not null)
            {
                _pending.RemoveAll(pending => pending.Callback == callback);
                _pending.Add(entry);
                _worker ??= RunPendingAsync().Observe("running the callbacks", logger);
            }
        }
    }

    /// <summary>
    /// Waits until all callbacks except <c>on_reload</c> have run. If that takes longer than
    /// <paramref name="timeout"/>, logs and discards the callbacks that have not started.
    /// </summary>
    public async Task DrainAsync(TimeSpan timeout)
    {
        Task worker;
        lock (_lock)
        {
            worker = _worker ?? Task.CompletedTask;
        }

        try
        {
            await worker.WaitAsync(timeout, clock);
        }
        catch (TimeoutException)
        {
            lock (_lock)
            {
                if (_pending.Count > 0)
                {
                    ScriptLog.CallbacksDiscarded(
                        logger,
                        string.Join(", ", _pending.Select(pending => pending.Callback))
                    );
                    _pending.Clear();
                }
            }
        }
    }

    private void Drop(Predicate<Entry> isObsolete)
    {
        foreach (var entry in _pending.FindAll(isObsolete))
        {
            ScriptLog.CallbackObsolete(logger, entry.Callback.ToString());
            _pending.Remove(entry);
        }
    }

    /// <summary>Runs callbacks until the queue is empty.</summary>
    private async Task RunPendingAsync()
    {
        // Continue on the thread pool, outside of the lock that the caller holds.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (true)
        {
            Entry? entry = null;
            lock (_lock)
            {
                if (_pending is not [var next, ..])
                {
                    _worker = null;
                    return;
                }

                if (_runner.Completion.IsCompleted)
                {
                    _pending.RemoveAt(0);
                    entry = next;
                }
            }

            await (entry is null ? _runner.Completion : RunAsync(_runner, entry));
        }
    }

    private async Task RunPendingReloadAsync()
    {
        // Continue on the thread pool, outside of the lock that the caller holds.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (true)
        {
            Task? blocker;
            Entry? entry = null;
            lock (_lock)
            {
                blocker = _worker ?? (_reloadRunner.Completion.IsCompleted ? null : _reloadRunner.Completion);
                if (blocker is null)
                {
                    entry = _pendingReload;
                    _pendingReload = null;
                    if (entry is null)
                    {
                        _reloadWorker = null;
                        return;
                    }
                }
            }

            // If blocker is null, entry is not null.
            await (blocker ?? RunAsync(_reloadRunner, entry!));
        }
    }

    private static Task RunAsync(ScriptRunner runner, Entry entry) =>
        runner.RunAsync(entry.Callback.ToString(), entry.Command, entry.Timeout, CancellationToken.None);
}
