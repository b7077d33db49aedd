using System.Runtime.InteropServices;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>
/// Copies the postmaster's output from its file to the agent's standard error, and limits the size of that file.
/// </summary>
/// <remarks>
/// The class has two threads of its own, and no other thread waits for them while the agent runs. One copies, and may
/// block on the destination indefinitely. The other watches and trims the file, so the size limit also holds while the
/// destination is blocked. The postmaster writes to a file, because it would block on an inherited descriptor whose
/// reader stalls, and a pipe to the agent would break when the agent restarts.
/// </remarks>
public sealed class PostmasterLogForwarder : IDisposable
{
    private const int StandardError = 2;
    private const int ReadBytes = 64 * 1024;

    /// <summary>PIPE_BUF: a pipe does not mix a write of at most this size with the writes of other threads.</summary>
    private const int AtomicWriteBytes = 4096;

    /// <summary>The minimum time between two checks of the file, which limits the CPU time for a busy log.</summary>
    private const int BatchIntervalMs = 20;
    private const int PollIntervalWithoutWatchMs = 250;
    private const int PollIntervalWithWatchMs = 10_000;
    private const int IdlePollIntervalMs = 60_000;

    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly int _destination;
    private readonly ILogger _log;
    private readonly LogSpool _spool;
    private readonly Thread _copier;
    private readonly Mailbox<bool> _changes = new(capacity: 1);
    private readonly RepeatFilter _problems = new();

    private PostmasterLogForwarder(string path, int destination, ILogger log)
    {
        _path = path;
        _destination = destination;
        _log = log;
        _spool = new LogSpool(path);
        _copier = new Thread(CopyUntilStopped) { IsBackground = true, Name = "postgres-log" };
    }

    /// <summary>Starts copying where the previous agent stopped. Does not block, and throws no I/O errors.</summary>
    /// <param name="path">The file that the postmaster appends to. It need not exist yet.</param>
    /// <param name="destination">The file descriptor to write to. Only tests override it.</param>
    public static PostmasterLogForwarder Start(string path, ILogger log, int destination = StandardError)
    {
        var forwarder = new PostmasterLogForwarder(path, destination, log);
        forwarder._copier.Start();
        new Thread(forwarder.WatchUntilStopped) { IsBackground = true, Name = "postgres-trim" }.Start();
        return forwarder;
    }

    /// <summary>Copies the remaining output, for at most one second. The next agent copies what is left.</summary>
    public void Dispose()
    {
        _changes.Close();
        _copier.Join(DrainTimeout);
    }

    private unsafe void WatchUntilStopped()
    {
        using var inotify = new FileWatch.Descriptor(Libc.inotify_init1(Libc.O_CLOEXEC | Libc.O_NONBLOCK));
        var events = stackalloc byte[AtomicWriteBytes];
        var isIdle = false;
        while (!_changes.IsClosed)
        {
            // The watches are added each time, because the file may have been replaced. Adding one twice has no effect.
            var isWatched =
                Libc.inotify_add_watch(inotify.Number, Path.GetDirectoryName(_path)!, Libc.IN_CREATE) >= 0
                && (Libc.inotify_add_watch(inotify.Number, _path, Libc.IN_MODIFY) >= 0 || !File.Exists(_path));
            ReportFileErrors(() => _spool.Trim(isIdle));
            _changes.TryAdd(true);
            Thread.Sleep(BatchIntervalMs);
            var intervalWithWatch = isIdle ? IdlePollIntervalMs : PollIntervalWithWatchMs;
            isIdle = !Poll.Wait(inotify.Number, Poll.In, isWatched ? intervalWithWatch : PollIntervalWithoutWatchMs);
            _ = Libc.read(inotify.Number, events, AtomicWriteBytes);
        }
    }

    private void CopyUntilStopped()
    {
        var buffer = new byte[ReadBytes];
        var isLastRound = false;
        while (!isLastRound)
        {
            isLastRound = !_changes.TryTake(out _);
            ReportFileErrors(() => CopyNewOutput(buffer));
        }

        _spool.Dispose();
    }

    private void CopyNewOutput(byte[] buffer)
    {
        int count;
        while ((count = _spool.ReadLines(buffer)) > 0)
        {
            WriteLines(buffer.AsSpan(0, count));
            ReportFileErrors(_spool.SavePosition);
            var discarded = _spool.TakeDiscardedBytes();
            if (discarded > 0)
            {
                PgLog.PostmasterOutputDiscarded(_log, discarded);
            }
        }
    }

    /// <summary>Writes whole lines at a time, so that the agent's own messages do not appear within a line.</summary>
    private void WriteLines(ReadOnlySpan<byte> text)
    {
        while (!text.IsEmpty)
        {
            var lastNewline = text[..Math.Min(text.Length, AtomicWriteBytes)].LastIndexOf((byte)'\n');
            var newline = lastNewline >= 0 ? lastNewline : text.IndexOf((byte)'\n');
            var length = newline >= 0 ? newline + 1 : text.Length;
            Write(text[..length]);
            text = text[length..];
        }
    }

    /// <exception cref="IOException">The destination is closed, or its disk is full.</exception>
    private unsafe void Write(ReadOnlySpan<byte> text)
    {
        // The Console class is not used, because it holds a process-wide lock while a write blocks.
        while (!text.IsEmpty)
        {
            nint written;
            fixed (byte* start = text)
            {
                written = Libc.write(_destination, start, (nuint)text.Length);
            }

            if (written >= 0)
            {
                text = text[(int)written..];
            }
            else if (Marshal.GetLastPInvokeError() is Libc.EAGAIN or Libc.EINTR)
            {
                _ = Poll.Wait(_destination, Poll.Out, milliseconds: -1);
            }
            else
            {
                throw new IOException($"standard error cannot be written: {Marshal.GetLastPInvokeErrorMessage()}");
            }
        }
    }

    private void ReportFileErrors(Action action)
    {
        try
        {
            action();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (_problems.IsNew(e.Message))
            {
                PgLog.PostmasterOutputFailed(_log, _path, e.Message);
            }
        }
    }
}
