namespace HaAgent.Simulation.Postgres;

/// <summary>Applies external failures to a server: kills, hangs, power loss, and an unmounted volume.</summary>
internal sealed class SimServerOutages(SimPostgresServer server)
{
    private readonly List<Action> _diskWaiters = [];
    private SimDirectory? _unmounted;
    private ulong _inode = 1;
    private string? _pendingKillReason;

    private SimServerInstance? Instance => server.Instance;

    public bool IsUnmounted => _unmounted is not null;

    public bool IsKillPending => _pendingKillReason is not null && Instance is not null;

    public void KillAllProcesses()
    {
        if (server.Faults.IsDiskHung)
        {
            // The processes are in uninterruptible sleep and die when the disk responds.
            _pendingKillReason ??= "killed";
        }
        else
        {
            Instance?.Terminate("killed");
        }
    }

    public void KillPostmaster()
    {
        server.Log("the postmaster is killed");
        server.World.Count("postmaster killed");
        if (server.Faults.IsDiskHung)
        {
            _pendingKillReason ??= "killed";
        }
        else
        {
            Instance?.Postmaster.Kill();
        }
    }

    public void LosePower()
    {
        server.Directory.Written = server.Directory.Flushed;
        server.KillTools();
        server.Faults.IsDiskHung = false;
        _pendingKillReason = null;
        Instance?.Terminate("power lost");
        ReleaseDiskWaiters();
    }

    public void Hang(HangKind kind)
    {
        server.Log($"hangs ({kind})");
        server.World.Count($"hung: {kind}");
        server.Faults.IsDiskHung |= kind == HangKind.Disk;
        Instance?.Postmaster.Freeze();
        if (kind != HangKind.PostmasterOnly)
        {
            Instance?.Backends.Freeze();
        }
    }

    public void Resume()
    {
        server.Log("resumes");
        server.Faults.IsDiskHung = false;
        if (_pendingKillReason is { } reason)
        {
            _pendingKillReason = null;
            Instance?.Terminate(reason);
        }

        Instance?.Postmaster.Thaw();
        Instance?.Backends.Thaw();
        ReleaseDiskWaiters();
        server.RaiseChanged();
    }

    public void WhenDiskResponds(Action action)
    {
        if (server.Faults.IsDiskHung)
        {
            _diskWaiters.Add(action);
        }
        else
        {
            action();
        }
    }

    public void Unmount(bool unreadable)
    {
        if (_unmounted is not null)
        {
            return;
        }

        server.Log(unreadable ? "the directory cannot be read" : "the directory is empty: nothing is mounted");
        server.World.Count("directory unmounted");
        Instance?.Terminate("lost its data directory");
        server.Tool?.Exit("input/output error");
        _unmounted = server.Directory;
        _unmounted.WasUnmountedWhileIncomplete = _unmounted.Content == DirectoryContent.Partial;
        server.ReplaceDirectory(
            new() { Inode = ++_inode, Content = unreadable ? DirectoryContent.Unreadable : DirectoryContent.Empty }
        );
    }

    public void Mount()
    {
        if (_unmounted is { } mounted)
        {
            server.Log("the directory is mounted again");
            Instance?.Terminate("lost its data directory");
            server.Tool?.Exit("input/output error");
            _unmounted = null;
            mounted.WasReplaced |= server.Directory.Branch is not null;
            server.ReplaceDirectory(mounted);
        }
    }

    private void ReleaseDiskWaiters()
    {
        var waiting = _diskWaiters.ToArray();
        _diskWaiters.Clear();
        foreach (var action in waiting)
        {
            action();
        }
    }
}
