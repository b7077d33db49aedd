using HaAgent.Guard.Processes;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Finds and signals the postmaster of one data directory, and detects its exit.</summary>
/// <remarks>This class never reads the data directory. All members are thread-safe and do not block.</remarks>
internal sealed class Postmaster : IDisposable
{
    /// <summary>The environment variable that the server's commands inherit. Its value is the data directory.</summary>
    public const string MarkerVariable = "HAAGENT_SERVER";

    private static readonly TimeSpan OrphanPollInterval = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan BlockedOrphanPollInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan OrphanKillTimeout = TimeSpan.FromSeconds(2);

    private readonly OrphanKiller _orphans;
    private readonly KernelEvents _events;
    private readonly TimeProvider _clock;
    private readonly Action<string, Task> _observe;
    private readonly Lock _gate = new();
    private volatile State _state;
    private volatile IReadOnlyCollection<string> _directories;
    private int _killCount;
    private volatile int _stopRequestedPid;

    /// <summary>Creates an instance that tracks no process yet.</summary>
    /// <param name="dataDirectory">
    /// The configured path. Its canonical form is added later through <see cref="AddDirectoryAlias"/>.
    /// </param>
    /// <param name="observe">Receives the description and the task of background work, to log its failure.</param>
    public Postmaster(string dataDirectory, KernelEvents events, TimeProvider clock, Action<string, Task> observe)
    {
        _directories = new HashSet<string>
        {
            Path.TrimEndingDirectorySeparator(dataDirectory),
            DataDirectoryKey.Resolve(dataDirectory),
        };
        _orphans = new OrphanKiller(dataDirectory, IsServerProcess);
        _events = events;
        _clock = clock;
        _observe = observe;
        _state = new State(new ServerProcess.None(Instant.Now(clock)), Tracked: null, Exit: null);
    }

    /// <summary>Raised on an arbitrary thread when a server process is found or has exited.</summary>
    public event Action? Changed;

    public ServerProcess Process => _state.Process;

    /// <summary>
    /// Completes after the tracked process has exited and <see cref="Changed"/> has been raised. Already completed if
    /// no server runs.
    /// </summary>
    public Task Exited => _state.Exit?.Task ?? Task.CompletedTask;

    /// <summary>
    /// The number of calls to <see cref="Kill"/>. A start or a promotion reads the count before and after its work. A
    /// changed count means that the node was fenced in between.
    /// </summary>
    public int KillCount => Volatile.Read(ref _killCount);

    /// <summary>
    /// Registers the canonical path of the data directory, so that processes are also found by that path.
    /// </summary>
    public void AddDirectoryAlias(string canonical)
    {
        lock (_gate)
        {
            if (!_directories.Contains(canonical))
            {
                _directories = [.. _directories, canonical];
            }
        }
    }

    /// <summary>
    /// Searches /proc for a running postmaster and tracks it. The search needs no disk access, so it works even if the
    /// disk hangs when the agent starts.
    /// </summary>
    public void AdoptByScan()
    {
        if (ProcScan.FindPostmaster(FindServerProcesses() ?? []) is { } found)
        {
            TryTrack(found.Pid, singleUser: false, startedAt: null);
            RecordDirectoryIdentity();
        }
    }

    /// <summary>
    /// Kills the backends of a postmaster that died while no agent was running. Such backends could acknowledge a
    /// commit after another node has become the leader (S1 in docs/develop/invariants.md), and they prevent a new
    /// server from starting.
    /// </summary>
    /// <returns>The largest number of processes found in one scan.</returns>
    /// <remarks>
    /// Stops waiting after <see cref="OrphanKillTimeout"/> even if a process is stuck in the kernel, because a killed
    /// process can no longer acknowledge anything.
    /// </remarks>
    public async Task<int> KillOrphanedBackendsAsync()
    {
        var maxCount = 0;
        var deadline = Instant.Now(_clock) + OrphanKillTimeout;
        while (_state.Tracked is null && Instant.Now(_clock) < deadline)
        {
            var count = KillOrphans();
            if (count == 0)
            {
                break;
            }

            maxCount = Math.Max(maxCount, count);
            await Task.Delay(OrphanPollInterval, _clock);
        }

        return maxCount;
    }

    /// <summary>
    /// Tracks the process named in the PID file, if that process really is this directory's postmaster or single-user
    /// backend, or else the creator of the shared memory segment. Does not replace a process that is already tracked.
    /// </summary>
    /// <param name="file">The freshly read PID file, or null if it is missing or unreadable.</param>
    public void Adopt(PostmasterPidFile? file)
    {
        if (file is not null && _state.Tracked is null)
        {
            TryTrack(file.Pid, file.IsSingleUser, file.StartedAt);
        }

        if (_state.Tracked is null && FindSegment() is { CreatorPid: > 0 } segment)
        {
            TryTrack(segment.CreatorPid, singleUser: false, startedAt: null);
        }

        RecordDirectoryIdentity();
    }

    /// <summary>Whether processes that cannot be found are attached to this directory's shared memory.</summary>
    /// <remarks>The second lookup rules out a process that has exited during the scan.</remarks>
    public bool HasUnidentifiedProcesses() =>
        FindSegment() is { } segment && FindServerProcesses() is null or [] && FindSegment() == segment;

    /// <summary>Records whether a server that cannot be tracked may be running.</summary>
    /// <param name="expected">The state before the evidence was collected. A newer state is not replaced.</param>
    public void RecordUntracked(ServerProcess expected, bool mayBeRunning)
    {
        State before;
        lock (_gate)
        {
            before = _state;
            var isUnchanged = mayBeRunning == (before.Process is ServerProcess.Unknown);
            if (before.Tracked is not null || before.Process != expected || isUnchanged)
            {
                return;
            }

            _state = mayBeRunning
                ? new State(new ServerProcess.Unknown(), Tracked: null, CreateExitCompletion())
                : before with
                {
                    Process = new ServerProcess.None(Instant.Now(_clock)),
                };
        }

        Changed?.Invoke();
        before.Exit?.TrySetResult();
    }

    /// <summary>Tracks a process that was just started. Returns false if another server is already tracked.</summary>
    public bool AdoptStarted(TrackedProcess tracked)
    {
        // If the server monitor has already found this same process through the PID file, that also counts as success.
        return Track(tracked, new ServerProcess.Running(tracked.Pid, Instant.Now(_clock)))
            || (_state.Process is ServerProcess.Running running && running.Pid == tracked.Pid);
    }

    /// <summary>The PID of the last postmaster or single-user backend that exited, or 0 if none has.</summary>
    public int LastExitedPid { get; private set; }

    /// <summary>Whether the PID belongs to a running server process of this data directory.</summary>
    public bool IsServerProcess(int pid) => ProcScan.IsServerProcess(pid, _directories, _state.DirectoryIdentity);

    /// <summary>
    /// Signals the postmaster. Returns false if there is none. A single-user backend is never signaled.
    /// </summary>
    public bool Signal(int signal) =>
        _state is { Process: ServerProcess.Running, Tracked: { } tracked } && tracked.Signal(signal);

    /// <summary>Sends one of the shutdown signals. Returns false if there is no postmaster.</summary>
    public bool RequestStop(int signal)
    {
        RecordStopRequest();
        return Signal(signal);
    }

    /// <summary>Signals the postmaster only if it is still the given one. Returns whether it was signaled.</summary>
    public bool Signal(ServerProcess.Running expected, int signal) =>
        _state is { Tracked: { } tracked } state && state.Process == expected && tracked.Signal(signal);

    /// <summary>Returns whether the postmaster has exited, even before <see cref="Process"/> shows it.</summary>
    public bool HasExited(ServerProcess.Running server) => !Signal(server, signal: 0) || ProcFs.IsZombie(server.Pid);

    /// <summary>Records that the exit of the current postmaster is expected.</summary>
    public void RecordStopRequest() => _stopRequestedPid = _state.Tracked?.Pid ?? _stopRequestedPid;

    /// <summary>Whether this agent has tried to stop or kill the postmaster with this PID.</summary>
    public bool WasStopRequested(int pid) => pid == _stopRequestedPid;

    /// <summary>Whether the server is stopping or has stopped at this agent's request.</summary>
    public bool IsStopRequested
    {
        get
        {
            var pid = _state.Tracked?.Pid ?? LastExitedPid;
            return pid > 0 && WasStopRequested(pid);
        }
    }

    /// <summary>
    /// Suspends the postmaster, so that it starts no new children, and kills all server processes of the data
    /// directory.
    /// </summary>
    /// <returns>Whether processes remain, and SIGKILL is pending for all of them.</returns>
    public bool Kill()
    {
        Interlocked.Increment(ref _killCount);
        RecordStopRequest();
        using var processes = OptionalRead.Run(() => new ServerProcesses(_directories));
        if (processes is null)
        {
            // No file descriptor is left, but the postmaster's handle is open, and the postmaster can end its children.
            Signal(PidFd.SigQuit);
            Signal(PidFd.SigCont);
            return false;
        }

        processes.DirectoryIdentity = _state.DirectoryIdentity;
        processes.Kill();

        // The second scan finds a child that was forked during the first one. A killed process cannot fork.
        return AreAllKilled(processes.Scan().ToArray()) && AreAllKilled(processes.Scan().ToArray());

        static bool AreAllKilled(int[] pids) => pids.Length > 0 && Array.TrueForAll(pids, ProcScan.IsKilledOrGone);
    }

    /// <summary>
    /// Whether any server process matches. Checks the postmaster's children first, which is cheap, and then all
    /// processes. Also true if the server may have processes that cannot be examined.
    /// </summary>
    public bool HasProcess(Predicate<ProcEntry> matches)
    {
        if (
            _state.Process is ServerProcess.Running { Pid: var parent }
            && ProcFs.ListChildren(parent).Exists(pid => matches(new ProcEntry(pid, parent, ProcScan.GetTitle(pid))))
        )
        {
            return true;
        }

        // Backends of a killed postmaster may still be running. Find them by their working directory.
        return FindServerProcesses() switch
        {
            null => true,
            [] => _state.Process is not ServerProcess.None || FindSegment() is not null,
            var processes => processes.Exists(matches),
        };
    }

    /// <summary>Returns the postmaster's children, or an empty list if there is no postmaster.</summary>
    public List<ProcEntry> GetChildren() =>
        _state.Process is ServerProcess.Running running
            ?
            [
                .. ProcScan
                    .FindChildren(running.Pid)
                    .Select(pid => new ProcEntry(pid, running.Pid, ProcScan.GetTitle(pid))),
            ]
            : [];

    /// <summary>Returns the PID of the checkpointer, or null if there is none.</summary>
    public int? FindCheckpointer(string clusterName) =>
        GetChildren()
            .Where(child => BackendTitle.IsCheckpointer(child.Title, clusterName))
            .Select(child => (int?)child.Pid)
            .FirstOrDefault();

    public void Dispose()
    {
        lock (_gate)
        {
            _state.Tracked?.Dispose();
        }
    }

    private static TaskCompletionSource CreateExitCompletion() =>
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Returns the server's processes, or null if <c>/proc</c> cannot be listed.</summary>
    private List<ProcEntry>? FindServerProcesses() =>
        OptionalRead.Run(() => ProcScan.FindServerProcesses(_directories, _state.DirectoryIdentity));

    private int KillOrphans() => _orphans.Kill(FindServerProcesses());

    private ServerSegment? FindSegment() => ProcScan.FindSegment(_directories, _state.DirectoryIdentity);

    /// <summary>
    /// Records the device and inode of the postmaster's working directory, so that the server's processes are still
    /// found after the directory is renamed.
    /// </summary>
    /// <remarks>
    /// If a newly spawned postmaster has not entered the data directory yet, a later call records the identity.
    /// </remarks>
    private void RecordDirectoryIdentity()
    {
        var state = _state;
        if (state.Tracked is not { } tracked || state.DirectoryIdentity != default || !IsServerProcess(tracked.Pid))
        {
            return;
        }

        var directory = DirectoryMatch.GetWorkingDirectoryIdentity(tracked.Pid);
        if (directory == default && FindSegment() is { } segment)
        {
            directory = segment.Directory;
        }

        lock (_gate)
        {
            if (ReferenceEquals(_state, state))
            {
                _state = state with { DirectoryIdentity = directory };
            }
        }
    }

    /// <summary>
    /// Tracks the process if it is this directory's postmaster or single-user backend. Returns whether tracking began.
    /// </summary>
    /// <remarks>
    /// The pidfd is opened before the process is checked. If the pidfd's process is still alive afterward, the checks
    /// cannot have examined another process that reused the PID.
    /// </remarks>
    private bool TryTrack(int pid, bool singleUser, long? startedAt)
    {
        if (pid == Environment.ProcessId || TrackedProcess.TryOpen(pid, _events) is not { } tracked)
        {
            return false;
        }

        if (!IsPostmasterOrSingleUser(pid, singleUser, startedAt) || !tracked.IsAlive)
        {
            tracked.Dispose();
            return false;
        }

        ServerProcess process = singleUser
            ? new ServerProcess.SingleUser(pid)
            : new ServerProcess.Running(pid, Instant.Now(_clock))
            {
                ClusterName = OptionalRead.Run(() => ReadClusterName(pid)),
            };
        return Track(tracked, process);
    }

    /// <summary>The title needs no login, which the server of another cluster would probably refuse.</summary>
    private static string? ReadClusterName(int postmaster) =>
        ProcScan
            .FindChildren(postmaster)
            .Select(child => BackendTitle.FindClusterName(ProcScan.GetTitle(child)))
            .FirstOrDefault(name => name is not null);

    /// <summary>Returns whether the process is this directory's postmaster or single-user backend.</summary>
    /// <remarks>
    /// The process must belong to this data directory. The process's start time should match
    /// <paramref name="startedAt"/> from the PID file, but a mismatch does not rule the process out: a change of the
    /// wall clock shifts the computed start time, and overlooking a running primary would be the worse error. After a
    /// mismatch, the process is accepted if a scan of this directory's processes identifies it as the postmaster.
    /// </remarks>
    private bool IsPostmasterOrSingleUser(int pid, bool singleUser, long? startedAt)
    {
        const double ToleranceSeconds = 3;
        if (!IsServerProcess(pid) || new ProcEntry(pid, 0, ProcScan.GetTitle(pid)).IsChild)
        {
            return false;
        }

        return singleUser
            || (
                startedAt is { } recordedStart
                && ProcScan.GetStartTime(pid) is { } actualStart
                && Math.Abs(actualStart - recordedStart) <= ToleranceSeconds
            )
            || ProcScan.FindPostmaster(FindServerProcesses() ?? [])?.Pid == pid;
    }

    private bool Track(TrackedProcess tracked, ServerProcess process)
    {
        TaskCompletionSource exitCompletion;
        lock (_gate)
        {
            if (_state.Tracked is not null)
            {
                tracked.Dispose();
                return false;
            }

            // Code that waits for the exit of an unidentified server continues to wait.
            exitCompletion = _state is { Process: ServerProcess.Unknown, Exit: { } exit }
                ? exit
                : CreateExitCompletion();
            _state = new State(process, tracked, exitCompletion);
        }

        Changed?.Invoke();

        // Register the continuation last: it runs immediately if the process has already exited.
        _observe("handling the exit of PostgreSQL", HandleExitAsync(tracked, exitCompletion));
        return true;
    }

    /// <summary>Waits for the exit, kills the remaining backends, then records the exit.</summary>
    /// <remarks>
    /// A backend notices the death of its postmaster only when it next waits. Until then the backend can finish and
    /// acknowledge a commit. The server therefore counts as stopped only when none of its processes remain. While any
    /// remain, the agent neither starts a server nor releases the leader lock (S1 in docs/develop/invariants.md).
    /// </remarks>
    private async Task HandleExitAsync(TrackedProcess tracked, TaskCompletionSource exitCompletion)
    {
        await tracked.Exited.ConfigureAwait(false);

        // A backend on a hung disk may remain for hours, so poll less often as time passes.
        var exitedAt = Instant.Now(_clock);
        while (
            _state.Process is ServerProcess.Running && (KillOrphans() > 0 || FindSegment()?.CreatorPid == tracked.Pid)
        )
        {
            var isBlocked = Instant.Now(_clock) - exitedAt > OrphanKillTimeout;
            await Task.Delay(isBlocked ? BlockedOrphanPollInterval : OrphanPollInterval, _clock);
        }

        lock (_gate)
        {
            LastExitedPid = tracked.Pid;
            _state = new State(new ServerProcess.None(Instant.Now(_clock)), Tracked: null, exitCompletion);
            tracked.Dispose();
        }

        // Raise the event before completing the task. The event updates the cached server status, so code that awaits
        // the task then sees the server as stopped.
        try
        {
            Changed?.Invoke();
        }
        finally
        {
            exitCompletion.TrySetResult();
        }
    }

    /// <param name="DirectoryIdentity">
    /// The device and inode of the postmaster's working directory, or zeros if unknown.
    /// </param>
    private sealed record State(
        ServerProcess Process,
        TrackedProcess? Tracked,
        TaskCompletionSource? Exit,
        (long, long) DirectoryIdentity = default
    );
}
