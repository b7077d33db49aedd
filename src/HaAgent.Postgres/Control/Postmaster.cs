using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Guard;

namespace HaAgent.Postgres.Control;

/// <summary>The postmaster of one data directory: finds it, signals it, and notices its end.</summary>
/// <remarks>
/// Nothing here reads the data directory. All members may be called from any thread and return at once.
/// </remarks>
internal sealed class Postmaster : IDisposable
{
    private static readonly TimeSpan BetweenOrphans = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan LeftoversEndWithin = TimeSpan.FromSeconds(2);

    private readonly KernelEvents _events;
    private readonly TimeProvider _clock;
    private readonly Lock _gate = new();
    private volatile State _state;
    private volatile IReadOnlyCollection<string> _directories;
    private int _kills;

    /// <param name="dataDirectory">As configured; <see cref="AlsoKnownAs"/> tells its canonical path once a disk has
    /// been asked.</param>
    public Postmaster(string dataDirectory, KernelEvents events, TimeProvider clock)
    {
        _directories = new HashSet<string>
        {
            Path.TrimEndingDirectorySeparator(dataDirectory),
            DataDirectoryKey.Resolve(dataDirectory),
        };
        _events = events;
        _clock = clock;
        _state = new(new ServerProcess.None(Instant.Now(clock)), null, Task.CompletedTask);
    }

    /// <summary>Raised on any thread when the process came or went.</summary>
    public event Action? Changed;

    public ServerProcess Process => _state.Process;

    /// <summary>Completes when the process held now has ended and all listeners know it. Completed when there is none.</summary>
    public Task Exited => _state.Ended;

    /// <summary>
    /// How often <see cref="Kill"/> was called. A start compares it before and after, because a fence may happen at the same time.
    /// </summary>
    public int Kills => Volatile.Read(ref _kills);

    /// <summary>Another path of the data directory, with symbolic links resolved.</summary>
    public void AlsoKnownAs(string canonical)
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
    /// Looks for a running postmaster in /proc, without the disk. So it is correct from the agent's first moment.
    /// </summary>
    public void AdoptByScan()
    {
        if (ProcScan.PostmasterOf(Members()) is { } found)
        {
            TryHold(found.Pid, singleUser: false, startedAt: null);
            IdentifyDirectory();
        }
    }

    /// <summary>
    /// Ends the processes that are left of a postmaster which died while no agent watched. They may finish a commit and confirm it to a client
    /// when another node has long been the leader (S1). And no server can be started while they are there.
    /// </summary>
    /// <returns>
    /// How many processes there were. Those that hang in the kernel are not waited for, because they can confirm nothing to a client any more.
    /// </returns>
    public async Task<int> EndLeftoversAsync()
    {
        var (most, until) = (0, Instant.Now(_clock) + LeftoversEndWithin);
        while (_state.Held is null && Instant.Now(_clock) < until && EndOrphans() is > 0 and var left)
        {
            most = Math.Max(most, left);
            await Task.Delay(BetweenOrphans, _clock).ConfigureAwait(false);
        }

        return most;
    }

    /// <summary>Holds the process that the pid file names, if it really is the postmaster.</summary>
    /// <param name="file">As just read; null: there is none.</param>
    public void Adopt(PostmasterPidFile? file)
    {
        if (file is not null && _state.Held is null)
        {
            TryHold(file.Pid, file.IsSingleUser, file.StartedAt);
        }

        IdentifyDirectory();
    }

    /// <summary>Holds a process that was just started; false when this directory has another server.</summary>
    public bool AdoptStarted(HeldProcess held)
    {
        // The observer may have found it through its pid file already.
        return Hold(held, new ServerProcess.Running(held.Pid, Instant.Now(_clock)))
            || (_state.Process is ServerProcess.Running running && running.Pid == held.Pid);
    }

    /// <summary>The pid of the last postmaster that was seen to end; 0 when none was.</summary>
    public int LastPid { get; private set; }

    /// <summary>
    /// Whether a pid belongs to a process that is no server of this directory: an unrelated one, or the dead postmaster, until init has removed it.
    /// </summary>
    public bool IsTakenByAnother(int pid)
    {
        using var handle = PidFd.TryOpen(pid);
        return handle is not null && !IsMember(pid);
    }

    /// <summary>False when there is no postmaster. A single-user process is never signalled.</summary>
    public bool Signal(int signal) =>
        _state is { Process: ServerProcess.Running, Held: { } held } && held.Signal(signal);

    /// <summary>Freezes the postmaster and kills all of the data directory's processes.</summary>
    public void Kill()
    {
        Interlocked.Increment(ref _kills);
        using var processes = new ServerProcesses(_directories) { Identity = _state.Directory };
        processes.Kill();
    }

    /// <summary>
    /// True when a client backend is there. If the quick check finds none, the exact check follows.
    /// </summary>
    public bool HasClientBackends(string clusterName)
    {
        if (ChildTitles().Exists(title => BackendTitle.IsClient(title, clusterName)))
        {
            return true;
        }

        // Processes of a killed postmaster may still finish their work: look for them by their directory.
        return Members().Exists(member => BackendTitle.IsClient(member.Title, clusterName));
    }

    /// <summary>Titles of the postmaster's processes; none when there is no postmaster.</summary>
    public List<string> ChildTitles() =>
        _state.Process is ServerProcess.Running running ? ProcScan.ChildTitles(running.Pid) : [];

    /// <summary>The postmaster's processes; none when there is no postmaster.</summary>
    public List<ProcEntry> Children() =>
        _state.Process is ServerProcess.Running running
            ?
            [
                .. ProcScan
                    .ChildrenOf(running.Pid)
                    .Select(pid => new ProcEntry(pid, running.Pid, ProcScan.TitleOf(pid))),
            ]
            : [];

    public void Dispose()
    {
        lock (_gate)
        {
            _state.Held?.Dispose();
        }
    }

    private List<ProcEntry> Members() => ProcScan.MembersOf(_directories, _state.Directory);

    private bool IsMember(int pid) => ProcScan.IsMember(pid, _directories, _state.Directory);

    /// <summary>Records where the held postmaster works, so that a rename does not hide its processes.</summary>
    /// <remarks>A newly spawned postmaster has not entered the directory yet; a later call records it.</remarks>
    private void IdentifyDirectory()
    {
        var state = _state;
        if (state.Held is not { } held || state.Directory != default || !IsMember(held.Pid))
        {
            return;
        }

        var directory = DirectoryMatch.WorkingDirectory(held.Pid);
        lock (_gate)
        {
            if (ReferenceEquals(_state, state))
            {
                _state = state with { Directory = directory };
            }
        }
    }

    /// <remarks>
    /// The process is held first and checked afterwards, so that the checks are about the process that is held.
    /// </remarks>
    private bool TryHold(int pid, bool singleUser, long? startedAt)
    {
        if (pid == Environment.ProcessId || HeldProcess.TryOpen(pid, _events) is not { } held)
        {
            return false;
        }

        if (!IsServer(pid, singleUser, startedAt) || !held.IsAlive)
        {
            held.Dispose();
            return false;
        }

        var since = Instant.Now(_clock);
        return Hold(held, singleUser ? new ServerProcess.SingleUser(pid) : new ServerProcess.Running(pid, since));
    }

    /// <remarks>
    /// Its working directory and its executable must match. A start time that differs from the file's does not prove that it is another process,
    /// because a change of the wall clock changes the converted time. Overlooking a running primary would be the worse mistake. So in that case
    /// the process must be the postmaster among this directory's processes.
    /// </remarks>
    private bool IsServer(int pid, bool singleUser, long? startedAt)
    {
        const double Tolerance = 3;
        if (!IsMember(pid) || new ProcEntry(pid, 0, ProcScan.TitleOf(pid)).IsChild)
        {
            return false;
        }

        return singleUser
            || (
                startedAt is { } written
                && ProcScan.StartTime(pid) is { } started
                && Math.Abs(started - written) <= Tolerance
            )
            || ProcScan.PostmasterOf(Members())?.Pid == pid;
    }

    private bool Hold(HeldProcess held, ServerProcess process)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_state.Held is not null)
            {
                held.Dispose();
                return false;
            }

            _state = new(process, held, ended.Task);
        }

        Changed?.Invoke();

        // Register only now: the process may have ended already, and then this runs at once.
        held.Exited.ContinueWith(
            _ => EndAsync(held, ended),
            CancellationToken.None,
            TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default
        );
        return true;
    }

    /// <remarks>
    /// When its postmaster was killed, a backend notices that only when it next waits for something. Before that it may finish its commit and
    /// confirm it to the client. So the server has ended only when no process is left. Until then nothing is started here, and the leader key is
    /// not given away (S1).
    /// </remarks>
    private async Task EndAsync(HeldProcess held, TaskCompletionSource ended)
    {
        while (_state.Process is ServerProcess.Running && EndOrphans() > 0)
        {
            await Task.Delay(BetweenOrphans, _clock).ConfigureAwait(false);
        }

        lock (_gate)
        {
            LastPid = held.Pid;
            _state = new(new ServerProcess.None(Instant.Now(_clock)), null, ended.Task);
            held.Dispose();
        }

        // In this order, so that whoever has waited for the end finds it in the next reading.
        try
        {
            Changed?.Invoke();
        }
        finally
        {
            ended.TrySetResult();
        }
    }

    /// <summary>
    /// Processes whose postmaster is gone. A server that somebody has started in the meantime is left alone. A backend that has read nothing
    /// from its client yet, or is just ending, has no title of its own. But it is a mere fork, which a postmaster never is.
    /// </summary>
    /// <returns>How many there were.</returns>
    private int EndOrphans()
    {
        var orphans = Members()
            .FindAll(member => !IsMember(member.ParentPid) && (member.IsChild || ProcScan.IsFork(member.Pid)));
        orphans.ForEach(End);
        return orphans.Count;
    }

    private void End(ProcEntry orphan)
    {
        using var handle = PidFd.TryOpen(orphan.Pid);
        if (handle is not null && IsMember(orphan.Pid))
        {
            handle.Send(PidFd.SigKill);
        }
    }

    /// <param name="Directory">Device and inode of the held postmaster's working directory; zeros if unknown.</param>
    private sealed record State(ServerProcess Process, HeldProcess? Held, Task Ended, (long, long) Directory = default);
}
