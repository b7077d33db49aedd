using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Enforcement;
using HaAgent.Guard.Processes;
using HaAgent.Platform.Linux;
using HaAgent.Testing;
using Microsoft.Win32.SafeHandles;

namespace HaAgent.Guard.Tests.Support;

/// <summary>
/// A base class for tests that run the lease guard's loop on a separate thread, against fake PostgreSQL processes.
/// </summary>
public abstract class GuardLoopTestBase : IDisposable
{
    private protected const long Second = 1_000_000_000;
    private protected static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(20);

    private protected readonly TempDirectory _runDirectory = TempDirectory.Create("run");
    private protected readonly FakePostgresProcesses _postgres = new();
    private protected readonly Process _agent;
    private protected readonly DeadlineRecord _record;
    private readonly BoottimeTimer _timer = new();
    private protected readonly WakeUpListener _wakeUps;
    private protected readonly ServerProcesses _server;
    private protected readonly ConcurrentQueue<long> _signalAttemptTimes = new();
    private protected volatile bool _isDiskHung;
    private readonly SafeFileHandle _logFile;
    private protected Thread? _thread;
    private protected long _allocatedBytes;

    private protected GuardLoopTestBase()
    {
        _logFile = File.OpenHandle(LogPath, FileMode.CreateNew, FileAccess.Write, FileShare.Read);
        _agent = _postgres.Run("/bin/sh", "/", "-c", "read _");
        _record = DeadlineRecord.Open(_runDirectory.Path, _postgres.DataDirectory);
        _record.Agent = (_agent.Id, ProcFs.GetStartTicks(_agent.Id));
        _record.RegisterGuard(Environment.ProcessId);
        _wakeUps = new WakeUpListener(_record.Path);
        _server = new ServerProcesses([_record.GetDataDirectory().ToArray()], MayKill);
    }

    private string LogPath => Path.Join(_runDirectory.Path, "journal");

    private protected static long Now => LinuxClock.Nanoseconds(LinuxClock.Boottime);

    public void Dispose()
    {
        _record.RegisterGuard(pid: 1); // makes a running loop exit
        _thread?.Join();
        _server.Dispose();
        _timer.Dispose();
        _wakeUps.Dispose();
        _logFile.Dispose();
        _record.Dispose();
        _postgres.Dispose();
        _runDirectory.Dispose();
    }

    private protected static Task WaitUntil(string description, Func<bool> condition) =>
        Eventually.HoldsAsync(description, WaitTimeout, condition, TestContext.Current.CancellationToken);

    private protected string LogText => File.ReadAllText(LogPath);

    private protected int CountLogLines(params string[] texts) =>
        File.ReadLines(LogPath).Count(line => texts.All(text => line.Contains(text, StringComparison.Ordinal)));

    /// <summary>
    /// Returns whether the guard may send a signal. While <see cref="_isDiskHung"/> is set, it records the attempt and
    /// returns false, which simulates a process that is blocked on disk I/O.
    /// </summary>
    private bool MayKill()
    {
        if (_isDiskHung)
        {
            _signalAttemptTimes.Enqueue(Now);
        }

        return !_isDiskHung && _record.State == DeadlineState.Fired;
    }

    private protected void StartGuard(SafeHandle? logFile = null)
    {
        var loop = new GuardLoop(
            _record,
            _server,
            _timer,
            _wakeUps,
            new GuardLogWriter((int)(logFile ?? _logFile).DangerousGetHandle())
        );
        _thread = new Thread(() =>
        {
            loop.WarmUp();
            var before = GC.GetAllocatedBytesForCurrentThread();
            loop.Run();
            _allocatedBytes = GC.GetAllocatedBytesForCurrentThread() - before;
        });
        _thread.Start();
    }

    private protected void AssertGuardExits() => Assert.True(_thread!.Join(WaitTimeout), "the guard did not exit");
}
