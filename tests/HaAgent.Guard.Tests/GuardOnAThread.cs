using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using HaAgent.Testing;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guard.Tests;

/// <summary>A base class for tests that run the guard loop on a thread against fake PostgreSQL processes.</summary>
public abstract class GuardOnAThread : IDisposable
{
    private protected const long Second = 1_000_000_000;
    private protected static readonly TimeSpan Soon = TimeSpan.FromSeconds(20);

    private protected readonly TempFolder _run = TempFolder.Create("run");
    private protected readonly FakeServer _fake = new();
    private protected readonly Process _agent;
    private protected readonly DeadlineWord _word;
    private readonly BoottimeTimer _timer = new();
    private protected readonly KnockListener _knocks;
    private protected readonly ServerProcesses _server;
    private protected readonly ConcurrentQueue<long> _triedAt = new();
    private protected volatile bool _diskHangs;
    private readonly SafeFileHandle _journal;
    private protected Thread? _thread;
    private protected long _allocated;

    private protected GuardOnAThread()
    {
        _journal = File.OpenHandle(JournalFile, FileMode.CreateNew, FileAccess.Write, FileShare.Read);
        _agent = _fake.Run("/bin/sh", "/", "-c", "read _");
        _word = DeadlineWord.Open(_run.Path, _fake.DataDirectory);
        _word.Agent = (_agent.Id, GuardProcess.StartTicks(_agent.Id));
        _word.WatchedBy(Environment.ProcessId);
        _knocks = new KnockListener(_word.Path);
        _server = new ServerProcesses([_word.DataDirectory().ToArray()], MayKill);
    }

    private string JournalFile => Path.Join(_run.Path, "journal");

    private protected static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    public void Dispose()
    {
        _word.WatchedBy(pid: 1); // makes a running loop exit
        _thread?.Join();
        _server.Dispose();
        _timer.Dispose();
        _knocks.Dispose();
        _journal.Dispose();
        _word.Dispose();
        _fake.Dispose();
        _run.Dispose();
    }

    private protected static Task WaitUntil(string what, Func<bool> holds) =>
        Eventually.HoldsAsync(what, Soon, holds, TestContext.Current.CancellationToken);

    private protected string Journal => File.ReadAllText(JournalFile);

    private protected int Says(string sentence) =>
        File.ReadLines(JournalFile).Count(line => line.Contains(sentence, StringComparison.Ordinal));

    /// <summary>Simulates a hung disk by suppressing all signals while the flag is set.</summary>
    private bool MayKill()
    {
        if (_diskHangs)
        {
            _triedAt.Enqueue(Now);
        }

        return !_diskHangs && _word.State == WordState.Fired;
    }

    private protected void Begin(SafeHandle? journal = null)
    {
        var loop = new GuardLoop(
            _word,
            _server,
            _timer,
            _knocks,
            new GuardJournal((int)(journal ?? _journal).DangerousGetHandle())
        );
        _thread = new Thread(() =>
        {
            loop.Rehearse();
            var before = GC.GetAllocatedBytesForCurrentThread();
            loop.Run();
            _allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        });
        _thread.Start();
    }

    private protected void Ended() => Assert.True(_thread!.Join(Soon), "the guard did not exit");
}
