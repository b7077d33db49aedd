using System.Collections.Immutable;
using System.Diagnostics;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;
using HaAgent.Core.Upkeep;

namespace HaAgent.Scripts;

/// <summary>Runs callback scripts sequentially, in the order of their events.</summary>
/// <param name="kill">See <see cref="Script"/>.</param>
/// <remarks>
/// <c>on_reload</c> has its own queue: it does not start while other callbacks are running or pending, and no other
/// callback waits for it. If a script cannot be killed, the later callbacks wait until it exits, so they run late but
/// are not lost.
/// </remarks>
internal sealed class CallbackQueue(TimeProvider clock, ILogger logger, Action<Process>? kill = null)
{
    private readonly Script _script = new(clock, logger, kill);
    private readonly Script _reload = new(clock, logger, kill);
    private readonly Lock _gate = new();
    private readonly List<Entry> _waiting = [];
    private Entry? _waitingReload;
    private Task? _telling;
    private Task? _reloading;

    private sealed record Entry(Callback News, ImmutableArray<string> Command, TimeSpan Limit);

    public void Tell(Callback news, ImmutableArray<string> command, TimeSpan limit)
    {
        var entry = command.IsEmpty ? null : new Entry(news, command, limit);
        lock (_gate)
        {
            if (news.Kind == CallbackKind.OnReload)
            {
                _waitingReload = entry ?? _waitingReload; // One pending on_reload covers all earlier reloads.
                _reloading ??= _waitingReload is null ? null : ReloadAsync();
                return;
            }

            if (!news.TellsOfAPrimary)
            {
                Drop(waiting => waiting.News.TellsOfAPrimary);
            }

            // The pending on_reload would run after this callback and report a role that the server no longer has.
            if (_waitingReload is { News: var reload } && (reload.Role == PostgresRole.Primary) != news.TellsOfAPrimary)
            {
                ScriptLog.IsOver(logger, reload.ToString());
                _waitingReload = null;
            }

            if (entry is not null)
            {
                _waiting.RemoveAll(waiting => waiting.News == news);
                _waiting.Add(entry);
                _telling ??= TellAsync();
            }
        }
    }

    /// <summary>
    /// Waits until all callbacks except <c>on_reload</c> have run. After <paramref name="patience"/>, logs and discards
    /// the pending ones.
    /// </summary>
    public async Task EndAsync(TimeSpan patience)
    {
        Task told;
        lock (_gate)
        {
            told = _telling ?? Task.CompletedTask;
        }

        try
        {
            await told.WaitAsync(patience, clock);
        }
        catch (TimeoutException)
        {
            lock (_gate)
            {
                if (_waiting.Count > 0)
                {
                    ScriptLog.LeftUntold(logger, string.Join(", ", _waiting.Select(waiting => waiting.News)));
                    _waiting.Clear();
                }
            }
        }
    }

    private void Drop(Predicate<Entry> isOver)
    {
        foreach (var entry in _waiting.FindAll(isOver))
        {
            ScriptLog.IsOver(logger, entry.News.ToString());
            _waiting.Remove(entry);
        }
    }

    /// <summary>Runs callbacks until the queue is empty.</summary>
    private async Task TellAsync()
    {
        // Leave the caller's lock and the event loop thread.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (true)
        {
            Entry? entry = null;
            lock (_gate)
            {
                if (_waiting is not [var next, ..])
                {
                    _telling = null;
                    return;
                }

                if (_script.Ended.IsCompleted)
                {
                    _waiting.RemoveAt(0);
                    entry = next;
                }
            }

            await (entry is null ? _script.Ended : RunAsync(_script, entry));
        }
    }

    private async Task ReloadAsync()
    {
        // Leave the caller's lock and the event loop thread.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        while (true)
        {
            Task? before;
            Entry? entry = null;
            lock (_gate)
            {
                before = _telling ?? (_reload.Ended.IsCompleted ? null : _reload.Ended);
                if (before is null)
                {
                    (entry, _waitingReload) = (_waitingReload, null);
                    if (entry is null)
                    {
                        _reloading = null;
                        return;
                    }
                }
            }

            // There is an entry whenever there is nothing to wait for.
            await (before ?? RunAsync(_reload, entry!));
        }
    }

    private static Task RunAsync(Script script, Entry entry) =>
        script.RunAsync(entry.News.ToString(), entry.Command, entry.Limit, CancellationToken.None);
}
