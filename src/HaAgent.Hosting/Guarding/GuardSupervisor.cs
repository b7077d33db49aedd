using System.Text;
using HaAgent.Guard.Deadlines;
using HaAgent.Guard.Processes;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;

namespace HaAgent.Hosting.Guarding;

/// <summary>
/// Keeps a lease guard running. The guard is a separate process that stops PostgreSQL when a deadline passes. The agent
/// writes that deadline to the deadline record, a file that both processes share. The supervisor adopts a running
/// guard, and replaces one that has exited or hangs.
/// </summary>
/// <remarks>
/// The supervisor has its own thread, because starting a process can be slow. If the agent exits while a deadline is
/// armed, the guard keeps running until there is nothing left to guard.
/// </remarks>
internal sealed class GuardSupervisor : IDisposable
{
    /// <summary>
    /// The guard is considered hung if this many consecutive checks find that it has not polled the record. The
    /// supervisor counts checks instead of measuring time: after both processes were frozen, the supervisor may resume
    /// first, and must not take the freeze for a hang.
    /// </summary>
    private const int MaxMissedPolls = 5;

    /// <summary>The value of <see cref="_missingSince"/> while a guard is working.</summary>
    private const long NotMissing = 0;

    /// <summary>
    /// If two checks are further apart than this, the supervisor thread was delayed, and the count of missed polls is
    /// reset.
    /// </summary>
    private static readonly TimeSpan LateCheckThreshold = TimeSpan.FromMilliseconds(1500);

    /// <summary>An existing guard is adopted only if it has polled the record within this time.</summary>
    private static readonly TimeSpan MaxPollAge = TimeSpan.FromSeconds(5);

    /// <summary>How long to wait for a new guard's first poll. The value allows for a busy machine.</summary>
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan StartRetryInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How often to check for a hung guard. The exit of a guard is detected immediately.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StartPollInterval = TimeSpan.FromMilliseconds(5);

    private readonly DeadlineRecord _deadlineRecord;
    private readonly GuardLauncher _launcher;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;
    private volatile GuardProcess? _monitored;
    private long _missingSince;
    private volatile bool _isRecordAuthoritative;

    public GuardSupervisor(DeadlineRecord deadlineRecord, GuardLauncher launcher, TimeProvider clock, ILogger log)
    {
        _deadlineRecord = deadlineRecord;
        _launcher = launcher;
        _clock = clock;
        _log = log;
        _missingSince = Now.Ticks;
        _thread = new Thread(Supervise) { IsBackground = true, Name = "haagent-guard-supervisor" };
    }

    /// <summary>Raised on the supervisor thread when a guard starts monitoring, exits or hangs.</summary>
    public event Action? Changed;

    /// <summary>The time since which there has been no working guard; null while there is one.</summary>
    public Instant? MissingSince
    {
        get
        {
            var ticks = Volatile.Read(ref _missingSince);
            return ticks == NotMissing ? null : new Instant(ticks);
        }
    }

    private Instant Now => Instant.Now(_clock);

    /// <summary>
    /// Declares that the deadline record is up to date, because a lease was confirmed or no local server can accept
    /// writes. The supervisor then terminates any other guard of this data directory. Such a guard must survive until
    /// this call, because it may be enforcing a previous agent's deadline from a record in another run directory.
    /// </summary>
    public void MarkRecordAuthoritative() => _isRecordAuthoritative = true;

    public void Start()
    {
        var self = Environment.ProcessId;
        _deadlineRecord.Agent = (self, ProcFs.GetStartTicks(self));
        _thread.Start();
    }

    public void Dispose()
    {
        _stop.Set();

        // The thread waits for the guard's exit, and would otherwise notice the request only at its next check.
        KillIfDisarmed(_monitored);
        if (_thread.IsAlive)
        {
            _thread.Join();
        }

        _stop.Dispose();
    }

    private void Supervise()
    {
        GuardProcess? previousGuard = null;
        var guard = TryAdopt();
        while (!_stop.IsSet)
        {
            guard ??= TryStartGuard();
            if (guard is null)
            {
                _stop.Wait(StartRetryInterval);
                continue;
            }

            previousGuard?.Kill(); // Kill the previous guard only now that its replacement is working.
            previousGuard?.Dispose();
            previousGuard = null;
            _monitored = guard;
            SetGuardPresent(isPresent: true);
            if (MonitorUntilShutdown(guard))
            {
                continue; // The agent is shutting down.
            }

            previousGuard = guard;
            guard = null;
            SetGuardPresent(isPresent: false);
        }

        KillIfDisarmed(guard);
        previousGuard?.Dispose();
        guard?.Dispose();
    }

    /// <summary>At the agent's exit, a guard is no longer needed unless a deadline is armed.</summary>
    private void KillIfDisarmed(GuardProcess? guard)
    {
        if (_deadlineRecord.State == DeadlineState.Disarmed)
        {
            guard?.Kill();
        }
    }

    private string DataDirectory => Encoding.UTF8.GetString(_deadlineRecord.GetDataDirectory());

    private GuardProcess? TryAdopt()
    {
        if (GuardProcess.TryOpen(_deadlineRecord.GuardPid, _deadlineRecord.Path) is not { } existing)
        {
            return null;
        }

        // Adopt the guard only if it sees the same data directory. A guard in an older mount namespace may see a
        // different directory at that path, and would then not find the server.
        var seesOurDirectory = DirectoryMatch.SeesSameDirectory(existing.Pid, DataDirectory);
        var isCurrent = _deadlineRecord.GuardVersion == DeadlineRecord.ProtocolVersion && !existing.IsOutdated;
        if (seesOurDirectory && isCurrent && HasGuardPolled(since: Now - MaxPollAge))
        {
            GuardLog.Adopted(_log, existing.Pid);
            return existing;
        }

        existing.Dispose(); // The unusable guard exits or is killed once the new guard is working.
        return null;
    }

    private GuardProcess? TryStartGuard()
    {
        var startedAt = Now;
        if (_launcher.Start(_deadlineRecord.Path) is not { } started)
        {
            return null;
        }

        while (!_stop.IsSet && Now - startedAt < StartTimeout && started.IsAlive)
        {
            if (_deadlineRecord.GuardPid == started.Pid && HasGuardPolled(since: startedAt))
            {
                GuardLog.Started(_log, started.Pid, (Now - startedAt).TotalSeconds);
                return started;
            }

            _stop.Wait(StartPollInterval);
        }

        if (!_stop.IsSet)
        {
            GuardLog.StartTimedOut(_log, (Now - startedAt).TotalSeconds);
            _launcher.SwitchExecutable();
        }

        started.Kill();
        started.Dispose();
        return null;
    }

    /// <summary>
    /// Monitors the guard. Returns false when the guard exits or hangs, and true when the agent shuts down.
    /// </summary>
    private bool MonitorUntilShutdown(GuardProcess guard)
    {
        var lastGuardPoll = _deadlineRecord.GuardLastCheckAt;
        var lastCheck = Now;
        var missedPolls = 0;
        var hasTerminatedOthers = false;
        while (!_stop.IsSet)
        {
            if (!hasTerminatedOthers && _isRecordAuthoritative)
            {
                hasTerminatedOthers = TryTerminateOtherGuards(guard);
            }

            if (guard.WaitForExit(CheckInterval) && !_stop.IsSet)
            {
                GuardLog.Exited(_log, guard.Pid);
                return false;
            }

            var now = Now;
            var guardPoll = _deadlineRecord.GuardLastCheckAt;
            var isCheckLate = now - lastCheck > LateCheckThreshold;
            missedPolls = guardPoll != lastGuardPoll || isCheckLate ? 0 : missedPolls + 1;
            lastGuardPoll = guardPoll;
            lastCheck = now;
            if (missedPolls == MaxMissedPolls)
            {
                GuardLog.Hung(_log, guard.Pid, (CheckInterval * MaxMissedPolls).TotalSeconds);
                return false;
            }
        }

        return true;
    }

    /// <returns>False if <c>/proc</c> cannot be listed.</returns>
    private bool TryTerminateOtherGuards(GuardProcess guard)
    {
        var others = OptionalRead.Run(() => GuardProcess.KillOthers(guard.Pid, _deadlineRecord.Path, DataDirectory));
        foreach (var other in others ?? [])
        {
            GuardLog.OtherGuardTerminated(_log, other);
        }

        return others is not null;
    }

    private bool HasGuardPolled(Instant since) =>
        _deadlineRecord.GuardLastCheckAt / TimeSpan.NanosecondsPerTick >= since.Ticks;

    private void SetGuardPresent(bool isPresent)
    {
        Volatile.Write(ref _missingSince, isPresent ? NotMissing : Now.Ticks);
        Changed?.Invoke();
    }
}
