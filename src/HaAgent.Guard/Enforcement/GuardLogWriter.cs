using System.Text;
using HaAgent.Platform.Linux;

namespace HaAgent.Guard.Enforcement;

/// <summary>
/// Writes the lease guard's messages to standard error in the agent's plain log format. The messages about fencing
/// (terminating PostgreSQL) are formatted without allocating.
/// </summary>
/// <param name="descriptor">The file descriptor to write to. Only tests override it.</param>
internal sealed unsafe class GuardLogWriter(int descriptor = GuardLogWriter.StandardError)
{
    /// <summary>The timeout for the log to become writable, for a message that must be written immediately.</summary>
    public const int WriteTimeoutMs = 1000;

    private const int MaxLineLength = 1024;
    private const int StandardError = 2;
    private const long NanosecondsPerMillisecond = 1_000_000;

    private readonly byte[] _line = new byte[MaxLineLength];
    private readonly byte[] _pending = new byte[4 * MaxLineLength]; // PIPE_BUF, the limit for an atomic write to a pipe
    private int _lineLength;
    private int _pendingLength;
    private int _descriptor = descriptor;

    /// <summary>
    /// Writes both fencing messages to <c>/dev/null</c>, so that the code for them is already loaded when the guard has
    /// to terminate a server.
    /// </summary>
    public void WarmUp()
    {
        using var devNull = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write);
        var original = _descriptor;
        _descriptor = (int)devNull.DangerousGetHandle();
        LogTerminated("/"u8, wasKilled: true, isAgentRunning: false, delayAfterDeadline: 0, elapsed: 0);
        LogSurvivors("/"u8, processCount: 1, delayAfterDeadline: null, elapsed: 0);
        _descriptor = original;
    }

    /// <summary>
    /// Buffers a warning until <see cref="Flush"/>, because a blocked write must not delay the guard's first check of
    /// the deadline.
    /// </summary>
    public void BufferWarning(string text) =>
        BeginLine("WARNING: "u8).Append("lease guard: "u8).Append(Encoding.UTF8.GetBytes(text)).BufferLine();

    /// <summary>Like <see cref="BufferWarning"/>, for a condition that is expected.</summary>
    public void BufferInfo(string text) =>
        BeginLine("INFO: "u8).Append("lease guard: "u8).Append(Encoding.UTF8.GetBytes(text)).BufferLine();

    /// <summary>Buffers the startup message until <see cref="Flush"/>.</summary>
    public void BufferStarted(int pid, ReadOnlySpan<byte> dataDirectory) =>
        BeginLine("INFO: "u8)
            .Append("lease guard "u8)
            .Append(pid)
            .Append(" watches "u8)
            .Append(dataDirectory)
            .BufferLine();

    /// <summary>Logs that all processes of the server have exited.</summary>
    /// <param name="delayAfterDeadline">
    /// Nanoseconds from the deadline to the start of the termination. Null if the guard had fired earlier, that is,
    /// before this server or this guard process was started.
    /// </param>
    /// <param name="elapsed">Nanoseconds since the start of the termination.</param>
    public void LogTerminated(
        ReadOnlySpan<byte> dataDirectory,
        bool wasKilled,
        bool isAgentRunning,
        long? delayAfterDeadline,
        long elapsed
    ) =>
        BeginFencingLine(
                dataDirectory,
                wasKilled ? " was killed ("u8 : " was stopped (immediate; "u8,
                delayAfterDeadline
            )
            .Append("gone after "u8)
            .Append(elapsed / NanosecondsPerMillisecond)
            .Append(" ms): "u8)
            .Append(ExplainTermination(isAgentRunning, hadFiredBefore: delayAfterDeadline is null))
            .WriteLine();

    /// <summary>Logs that some processes have not exited after SIGKILL.</summary>
    public void LogSurvivors(
        ReadOnlySpan<byte> dataDirectory,
        int processCount,
        long? delayAfterDeadline,
        long elapsed
    ) =>
        BeginFencingLine(dataDirectory, " was killed but has not exited yet ("u8, delayAfterDeadline)
            .Append("processes left after "u8)
            .Append(elapsed / NanosecondsPerMillisecond)
            .Append(" ms: "u8)
            .Append(processCount)
            .Append("): they do not respond to signals; check for a hung disk"u8)
            .WriteLine();

    private static ReadOnlySpan<byte> ExplainTermination(bool isAgentRunning, bool hadFiredBefore) =>
        (isAgentRunning, hadFiredBefore) switch
        {
            (true, true) => "only the agent may start it"u8,
            (true, false) => "the agent was suspended, blocked or restarted too late"u8,
            (false, true) => "haagent is not running. The guard exits within seconds; start the server after that"u8,
            (false, false) =>
                "haagent exited or was killed while this server was the primary, so another member may be promoted. The guard cannot see whether another program, such as Patroni, renews the leader lock. To stop or replace haagent and keep PostgreSQL running, first run \"haagentctl pause --wait\""u8,
        };

    private GuardLogWriter BeginFencingLine(
        ReadOnlySpan<byte> dataDirectory,
        ReadOnlySpan<byte> outcome,
        long? delayAfterDeadline
    )
    {
        BeginLine("CRITICAL: "u8).Append("lease guard: "u8);
        return delayAfterDeadline is { } nanoseconds
            ? Append("the lease was not renewed in time, PostgreSQL in "u8)
                .Append(dataDirectory)
                .Append(outcome)
                .Append("begun "u8)
                .Append(nanoseconds / NanosecondsPerMillisecond)
                .Append(" ms after the deadline, "u8)
            : Append("PostgreSQL in "u8)
                .Append(dataDirectory)
                .Append(" was running after the guard had fired, and"u8)
                .Append(outcome);
    }

    private GuardLogWriter BeginLine(ReadOnlySpan<byte> level)
    {
        _lineLength = 0;
        DateTimeOffset.Now.TryFormat(_line, out _lineLength, "yyyy-MM-dd HH:mm:ss,fff ");
        return Append(level);
    }

    private GuardLogWriter Append(ReadOnlySpan<byte> text)
    {
        var count = Math.Min(text.Length, MaxLineLength - 1 - _lineLength);
        text[..count].CopyTo(_line.AsSpan(_lineLength));
        _lineLength += count;
        return this;
    }

    private GuardLogWriter Append(long number)
    {
        number.TryFormat(_line.AsSpan(_lineLength), out var digits);
        _lineLength += digits;
        return this;
    }

    /// <summary>
    /// Writes the buffered messages, including those that could not be written earlier because the pipe or the disk was
    /// full. Call this only when no server has to be terminated and no deadline is near: a write to a file on a hung
    /// disk blocks even though <c>poll</c> reports the file as writable.
    /// </summary>
    /// <param name="timeoutMs">How long to wait for the log to become writable.</param>
    public void Flush(int timeoutMs = 0)
    {
        while (_pendingLength > 0 && Poll.Wait(_descriptor, Poll.Out, timeoutMs))
        {
            nint written;
            fixed (byte* text = _pending)
            {
                written = Libc.write(_descriptor, text, (nuint)_pendingLength);
            }

            if (written <= 0)
            {
                return;
            }

            _pending.AsSpan((int)written, _pendingLength - (int)written).CopyTo(_pending);
            _pendingLength -= (int)written;
        }
    }

    /// <summary>
    /// Writes the current line with a timeout, so that a stalled or missing reader cannot block the guard.
    /// </summary>
    private void WriteLine()
    {
        BufferLine();
        Flush(WriteTimeoutMs);
    }

    private void BufferLine()
    {
        _line[_lineLength++] = (byte)'\n';
        if (_pendingLength + _lineLength <= _pending.Length)
        {
            _line.AsSpan(0, _lineLength).CopyTo(_pending.AsSpan(_pendingLength));
            _pendingLength += _lineLength;
        }
    }
}
