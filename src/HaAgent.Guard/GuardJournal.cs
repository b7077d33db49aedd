using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Guard;

/// <summary>
/// Writes the guard's messages to standard error in the agent's plain log format. The messages about fencing are
/// formatted without allocating.
/// </summary>
/// <param name="descriptor">The file descriptor to write to. Only tests override it.</param>
internal sealed unsafe partial class GuardJournal(int descriptor = GuardJournal.StandardError)
{
    /// <summary>How long to wait for the log to become writable when a message should not be postponed.</summary>
    public const int WriteTimeoutMs = 1000;

    private const int Room = 1024;
    private const int StandardError = 2;
    private const long NanosecondsPerMillisecond = 1_000_000;

    private readonly byte[] _line = new byte[Room];
    private readonly byte[] _unsaid = new byte[4 * Room]; // PIPE_BUF, the limit for an atomic write to a pipe
    private int _length;
    private int _unsaidLength;
    private int _descriptor = descriptor;

    /// <summary>
    /// Writes both fencing messages to <c>/dev/null</c>, so that their code is loaded before the guard fires.
    /// </summary>
    public void Rehearse()
    {
        using var nobody = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write);
        var somebody = _descriptor;
        _descriptor = (int)nobody.DangerousGetHandle();
        Ended("/"u8, killed: true, late: 0, took: 0);
        Left("/"u8, processes: 1, late: null, took: 0);
        _descriptor = somebody;
    }

    /// <summary>
    /// Buffers a warning until <see cref="SayWhatIsLeft"/>, because no write may delay the guard's first check.
    /// </summary>
    public void Notice(string text) =>
        Begin("WARNING: "u8).Add("lease guard: "u8).Add(Encoding.UTF8.GetBytes(text)).Keep();

    /// <summary>Buffers the startup message until <see cref="SayWhatIsLeft"/>.</summary>
    public void Watching(int pid, ReadOnlySpan<byte> dataDirectory) =>
        Begin("INFO: "u8).Add("lease guard "u8).Add(pid).Add(" watches "u8).Add(dataDirectory).Keep();

    /// <summary>Logs that all processes of the server have exited.</summary>
    /// <param name="late">
    /// Nanoseconds from the deadline to the start of the termination. Null if the record was already fired when this
    /// server started or when this guard found it.
    /// </param>
    /// <param name="took">Nanoseconds since the start of the termination.</param>
    public void Ended(ReadOnlySpan<byte> dataDirectory, bool killed, long? late, long took) =>
        What(dataDirectory, killed ? " was killed ("u8 : " was stopped (immediate; "u8, late)
            .Add("gone after "u8)
            .Add(took / NanosecondsPerMillisecond)
            .Add(" ms): "u8)
            .Add(late is null ? "only the agent may start it"u8 : "the agent was stopped, killed or blocked"u8)
            .WriteLine();

    /// <summary>Logs that some processes have not exited after SIGKILL.</summary>
    public void Left(ReadOnlySpan<byte> dataDirectory, int processes, long? late, long took) =>
        What(dataDirectory, " was killed but has not exited yet ("u8, late)
            .Add("processes left after "u8)
            .Add(took / NanosecondsPerMillisecond)
            .Add(" ms: "u8)
            .Add(processes)
            .Add("): they do not respond to signals; check for a hung disk"u8)
            .WriteLine();

    private GuardJournal What(ReadOnlySpan<byte> dataDirectory, ReadOnlySpan<byte> happened, long? late)
    {
        Begin("CRITICAL: "u8).Add("lease guard: "u8);
        return late is { } nanoseconds
            ? Add("the lease was not renewed in time, PostgreSQL in "u8)
                .Add(dataDirectory)
                .Add(happened)
                .Add("begun "u8)
                .Add(nanoseconds / NanosecondsPerMillisecond)
                .Add(" ms after the deadline, "u8)
            : Add("PostgreSQL in "u8)
                .Add(dataDirectory)
                .Add(" was running after the guard had fired, and"u8)
                .Add(happened);
    }

    private GuardJournal Begin(ReadOnlySpan<byte> level)
    {
        _length = 0;
        DateTimeOffset.Now.TryFormat(_line, out _length, "yyyy-MM-dd HH:mm:ss,fff ");
        return Add(level);
    }

    private GuardJournal Add(ReadOnlySpan<byte> text)
    {
        var taken = Math.Min(text.Length, Room - 1 - _length);
        text[..taken].CopyTo(_line.AsSpan(_length));
        _length += taken;
        return this;
    }

    private GuardJournal Add(long number)
    {
        number.TryFormat(_line.AsSpan(_length), out var digits);
        _length += digits;
        return this;
    }

    /// <summary>
    /// Writes the buffered messages, including those that could not be written earlier because the pipe or the disk was
    /// full. Call this only when no server has to be terminated and no deadline is near: a write to a file on a hung
    /// disk blocks even though <c>poll</c> reports the file as writable.
    /// </summary>
    /// <param name="patienceMs">How long to wait for the log to become writable.</param>
    public void SayWhatIsLeft(int patienceMs = 0)
    {
        while (_unsaidLength > 0 && Poll.Wait(_descriptor, Poll.Out, patienceMs))
        {
            nint written;
            fixed (byte* text = _unsaid)
            {
                written = Write(_descriptor, text, (nuint)_unsaidLength);
            }

            if (written <= 0)
            {
                return;
            }

            _unsaid.AsSpan((int)written, _unsaidLength - (int)written).CopyTo(_unsaid);
            _unsaidLength -= (int)written;
        }
    }

    /// <summary>
    /// Writes the current line with a timeout, so that a stalled or missing reader cannot block the guard.
    /// </summary>
    private void WriteLine()
    {
        Keep();
        SayWhatIsLeft(WriteTimeoutMs);
    }

    private void Keep()
    {
        _line[_length++] = (byte)'\n';
        if (_unsaidLength + _length <= _unsaid.Length)
        {
            _line.AsSpan(0, _length).CopyTo(_unsaid.AsSpan(_unsaidLength));
            _unsaidLength += _length;
        }
    }

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int descriptor, byte* buffer, nuint size);
}
