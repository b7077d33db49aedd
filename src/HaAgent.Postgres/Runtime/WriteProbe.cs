using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Postgres.Control;
using HaAgent.Postgres.Processes;
using HaAgent.Postgres.Sql;

namespace HaAgent.Postgres.Runtime;

/// <summary>Implements <see cref="IPostgresServer.ProbeWritesAsync"/>.</summary>
/// <remarks>
/// A check that is pending at the end of a round counts as a fault only if nothing else shows progress. That is what
/// distinguishes a hung server from an overloaded one. On an idle server, a <em>short round</em> comes first. It does
/// not log in, and can only confirm that there is no fault. See docs/adr/0038-write-probe.md.
/// </remarks>
internal sealed class WriteProbe(ServerContext context, ServerMonitor monitor) : IDisposable
{
    /// <summary>The longest time between two full rounds on an idle server.</summary>
    private static readonly TimeSpan MaxFullRoundInterval = TimeSpan.FromMinutes(1);

    private readonly IdleServerDetector _idleServer = new();
    private readonly PostmasterPing _ping = new(context.Clock);
    private readonly DiskWriteProbe _disk = new(context.DataDirectory, context.Clock);
    private readonly ConnectionProbe _connection = new(context.Connections, context.Clock);
    private readonly RecoveryProcessProbe _recovery = new(context.Options.Scope);

    private Task<WriteFault>? _diskCheck;
    private ServerProcess? _probedProcess;
    private Lsn _lastPosition;
    private string? _lastAwaitedWal;

    /// <summary>The postmaster's children from before the first of the unanswered connection attempts.</summary>
    private List<int>? _childrenBeforeLogin;

    /// <summary>When the next full round is due. Zero if the last one found a fault or a pending check.</summary>
    private Instant _shortRoundsUntil;

    /// <summary>The system identifier if the disk must have room for the next WAL segment; otherwise null.</summary>
    /// <remarks>
    /// A running primary is exempt: it works until its last segment is full, and a checkpoint may recycle one first.
    /// </remarks>
    private string? SystemIdentifierForSegmentCheck =>
        context.Readings.Latest is { IsRunning: false } or { InRecovery: true }
            ? (context.Readings.Latest.Directory as DataDirectory.Initialized)?.SystemIdentifier
            : null;

    /// <summary>Runs one round. Performs no I/O on the calling thread.</summary>
    public async Task<WriteProbeResult> RunAsync(Instant deadline)
    {
        var result = await PassesShortRoundAsync(deadline)
            ? default
            : await Task.Run(() => RunFullRoundAsync(deadline));

        // While the probe's own write is pending, the disk explains why a process is blocked.
        var isExplained = result.Server.IsHang() || _diskCheck is not null;
        if (!isExplained && await IsRecoveryHungAsync())
        {
            return result with { Server = WriteFault.RecoveryHung };
        }

        return result;
    }

    public void Dispose()
    {
        _ping.Dispose();
        _disk.Dispose();
        _connection.Dispose();
    }

    private async Task<bool> IsRecoveryHungAsync()
    {
        if (context.Readings.Latest is not { InRecovery: not false, Process: ServerProcess.Running running } reading)
        {
            return false;
        }

        return reading.Sql is SqlReading.Answered { IsWalReceiverHung: true }
            || await Task.Run(() => _recovery.IsHung(running.Pid));
    }

    private async Task<bool> PassesShortRoundAsync(Instant deadline)
    {
        var isIdle = _idleServer.Update(context.Readings.Latest.Sql) && context.Postmaster.Process == _probedProcess;
        if (
            !isIdle
            || context.Now >= _shortRoundsUntil
            || monitor.PidFile is not { Status: not PostmasterStatus.Stopping } pidFile
        )
        {
            return false;
        }

        // Use a tenth of the time. If this round fails, the full round waits for the same disk write.
        var shortDeadline = context.Now + ((deadline - context.Now) / 10);
        var check = _diskCheck ??= _disk.CheckAsync(SystemIdentifierForSegmentCheck);
        var hasResponded = await _ping.SendAsync(pidFile, TaskWait.ClampTimeout(shortDeadline - context.Now));
        if (!check.IsCompleted)
        {
            await TaskWait.WaitForAnyAsync(context.Clock, shortDeadline - context.Now, CancellationToken.None, check);
        }

        if (!hasResponded || !check.IsCompleted || await check != WriteFault.None)
        {
            return false;
        }

        _diskCheck = null;
        return true;
    }

    private async Task<WriteProbeResult> RunFullRoundAsync(Instant deadline)
    {
        _shortRoundsUntil = Instant.Zero;
        var diskCheck = CheckDiskAsync(deadline);
        var (server, disk) = (await CheckServerAsync(deadline), await diskCheck);
        var hasPendingWork = _diskCheck is not null || _childrenBeforeLogin is not null || _lastAwaitedWal is not null;
        if (server == WriteFault.None && disk == WriteFault.None && !hasPendingWork)
        {
            _shortRoundsUntil = context.Now + MaxFullRoundInterval;
        }

        // While the probe's own write is pending, the disk explains why no WAL is flushed.
        var isExplainedByDisk = server == WriteFault.WalStalled && _diskCheck is not null;
        return new WriteProbeResult(disk, isExplainedByDisk ? WriteFault.None : server)
        {
            Directory = disk == WriteFault.None ? null : _disk.LastDirectory,
        };
    }

    private async Task<WriteFault> CheckDiskAsync(Instant deadline)
    {
        var deviceWrites = _disk.CountDeviceWrites();
        var check = _diskCheck ??= _disk.CheckAsync(SystemIdentifierForSegmentCheck);
        await TaskWait.WaitForAnyAsync(context.Clock, deadline - context.Now, CancellationToken.None, check);
        if (check.IsCompleted)
        {
            _diskCheck = null;
            return await check;
        }

        var hasProgressed = _disk.CountDeviceWrites() is { } writes ? writes != deviceWrites : HasWalAdvanced();
        return hasProgressed ? WriteFault.None : WriteFault.DiskHung;
    }

    /// <summary>Returns whether the WAL position has changed since the last call, and requests a new reading.</summary>
    private bool HasWalAdvanced()
    {
        monitor.RequestPoll();
        var previous = _lastPosition;
        _lastPosition = (context.Readings.Latest.Sql as SqlReading.Answered)?.Position ?? previous;
        return _lastPosition != previous;
    }

    private async Task<WriteFault> CheckServerAsync(Instant deadline)
    {
        var process = context.Postmaster.Process;
        if (process != _probedProcess)
        {
            _probedProcess = process;
            _childrenBeforeLogin = null;
            _connection.Reset();
        }

        if (process is not ServerProcess.Running { Pid: var pid })
        {
            return WriteFault.None;
        }

        _childrenBeforeLogin ??= ProcScan.ListChildren(pid);
        var childTicks = ProcScan.GetExitedChildrenCpuTicks(pid);
        var loginCheck = _connection.CheckAsync(monitor.PidFile, deadline);
        await TaskWait.WaitForAnyAsync(context.Clock, (deadline - context.Now) / 4, CancellationToken.None, loginCheck);
        var hasAnsweredPing =
            !loginCheck.IsCompleted
            && monitor.PidFile is { } pidFile
            && await _ping.SendAsync(pidFile, TaskWait.ClampTimeout(deadline - context.Now));
        var areBackendsBlocked = hasAnsweredPing && await AreBackendsBlockedAsync(pid, _childrenBeforeLogin, deadline);
        var outcome = await loginCheck;
        if (context.Postmaster.Process != process)
        {
            return WriteFault.None;
        }

        if (!outcome.HasResponded)
        {
            // A postmaster that reaps backends is working through a flood of connections.
            var hasReaped = ProcScan.GetExitedChildrenCpuTicks(pid) != childTicks;
            var isWorking = hasAnsweredPing
                ? !areBackendsBlocked
                : hasReaped || IsLoginWaitingForCpu(pid, _childrenBeforeLogin);
            return isWorking ? WriteFault.None : WriteFault.NoResponse;
        }

        _childrenBeforeLogin = null;
        if (outcome.IsStartingOrStopping != (context.Readings.Latest.Sql is SqlReading.Rejecting))
        {
            monitor.RequestPoll();
        }

        if (outcome.IsStartingOrStopping && monitor.PidFile is { Status: PostmasterStatus.Stopping })
        {
            return WriteFault.ShuttingDown;
        }

        return IsWalStalled(outcome.AwaitedWal, pid) ? WriteFault.WalStalled : WriteFault.None;
    }

    /// <summary>
    /// Returns whether a pending login waits for a lightweight lock that blocks the open sessions too. Otherwise it
    /// waits for something that a restart must not end, such as a lock on a catalog or an authentication server.
    /// </summary>
    private async Task<bool> AreBackendsBlockedAsync(int postmasterPid, List<int> childrenBeforeLogin, Instant deadline)
    {
        // The kernel lists the oldest child first. A later one may not have reached the lock yet.
        var login = ProcScan.ListChildren(postmasterPid).Except(childrenBeforeLogin).FirstOrDefault();
        return ProcScan.IsWaitingForSemaphore(login)
            && (await monitor.ProbeAsync(deadline, CancellationToken.None)).Sql is not SqlReading.Answered;
    }

    /// <summary>Returns whether the postmaster or one of its new backends is runnable.</summary>
    /// <remarks>Older backends do not count, because they keep working while the postmaster hangs.</remarks>
    private static bool IsLoginWaitingForCpu(int postmasterPid, List<int> childrenBeforeLogin) =>
        ProcScan.IsRunnable(postmasterPid)
        || ProcScan.ListChildren(postmasterPid).Except(childrenBeforeLogin).Any(ProcScan.IsRunnable);

    private bool IsWalStalled(string? awaitedWal, int postmasterPid)
    {
        var isUnchanged = awaitedWal is not null && awaitedWal == _lastAwaitedWal;
        _lastAwaitedWal = awaitedWal;

        // A process that waits for the disk may be creating a WAL segment, which takes long on a slow disk.
        return isUnchanged && !ProcScan.FindChildren(postmasterPid).Exists(ProcScan.IsBlockedOnDisk);
    }
}
