using System.Runtime.InteropServices;
using System.Text;

namespace HaAgent.Guard;

/// <summary>Writes the guard's messages to standard error, in the form of the agent's plain log. Formatting allocates nothing.</summary>
/// <param name="descriptor">Tests only; otherwise standard error.</param>
internal sealed unsafe partial class GuardJournal(int descriptor = GuardJournal.StandardError)
{
    private const int Room = 1024;
    private const int StandardError = 2;
    private const int PatienceMs = 1000;

    private readonly byte[] _line = new byte[Room];
    private readonly byte[] _unsaid = new byte[4 * Room]; // as much as a pipe takes at once
    private int _length;
    private int _unsaidLength;
    private int _descriptor = descriptor;

    /// <summary>A line to nobody.</summary>
    public void Rehearse()
    {
        using var nobody = File.OpenHandle("/dev/null", FileMode.Open, FileAccess.Write);
        var somebody = _descriptor;
        _descriptor = (int)nobody.DangerousGetHandle();
        Ended("/"u8, killed: true, late: 0, took: 0);
        Left("/"u8, processes: 1, late: null, took: 0);
        _descriptor = somebody;
    }

    /// <summary>Kept until <see cref="SayWhatIsLeft"/>, because nothing may delay the guard before its first look.</summary>
    public void Notice(string text) =>
        Begin("WARNING: "u8).Add("lease guard: "u8).Add(Encoding.UTF8.GetBytes(text)).Keep();

    /// <summary>Kept in the same way.</summary>
    public void Watching(int pid, ReadOnlySpan<byte> dataDirectory) =>
        Begin("INFO: "u8).Add("lease guard "u8).Add(pid).Add(" watches "u8).Add(dataDirectory).Keep();

    /// <summary>No process of the server is left.</summary>
    /// <param name="late">
    /// Nanoseconds from the deadline to the begin of the end. Null if the deadline was not for this server: it was started, or another guard
    /// found it, when the word already said FIRED.
    /// </param>
    /// <param name="took">Nanoseconds since then.</param>
    public void Ended(ReadOnlySpan<byte> dataDirectory, bool killed, long? late, long took) =>
        What(dataDirectory, killed ? " was killed ("u8 : " was stopped (immediate; "u8, late)
            .Add("gone after "u8)
            .Add(took / 1_000_000)
            .Add(" ms): "u8)
            .Add(late is null ? "its start is the agent's"u8 : "the agent was stopped, killed or held up"u8)
            .Write();

    /// <summary>Some of its processes have got SIGKILL and do not end.</summary>
    public void Left(ReadOnlySpan<byte> dataDirectory, int processes, long? late, long took) =>
        What(dataDirectory, " was killed but cannot be ended yet ("u8, late)
            .Add("processes left after "u8)
            .Add(took / 1_000_000)
            .Add(" ms: "u8)
            .Add(processes)
            .Add("): they take no signal, as while a disk hangs"u8)
            .Write();

    private GuardJournal What(ReadOnlySpan<byte> dataDirectory, ReadOnlySpan<byte> happened, long? late)
    {
        Begin("CRITICAL: "u8).Add("lease guard: "u8);
        return late is { } nanoseconds
            ? Add("the lease was not renewed in time, PostgreSQL in "u8)
                .Add(dataDirectory)
                .Add(happened)
                .Add("begun "u8)
                .Add(nanoseconds / 1_000_000)
                .Add(" ms after the deadline, "u8)
            : Add("PostgreSQL in "u8)
                .Add(dataDirectory)
                .Add(" ran though the guard had fired before, and"u8)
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
    /// Writes messages that were kept, or that could not be written because nobody read them or the disk was full. Call it only while there is
    /// no server to end and no deadline near: a file on a hung disk would block the guard, and poll does not show this.
    /// </summary>
    /// <param name="patienceMs">How long to wait for a reader.</param>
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

    /// <summary>A reader that has gone away or does not read must not block the guard.</summary>
    private void Write()
    {
        Keep();
        SayWhatIsLeft(PatienceMs);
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
