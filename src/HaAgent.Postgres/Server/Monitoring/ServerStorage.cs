using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Configuration.Files;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Wal.Files;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Tracks the process and the markers of the data directory, for work that replaces or deletes data.</summary>
internal abstract class ServerStorage : ServerClient
{
    protected ServerStorage(PostgresOptions options, JsonObject dynamicConfig, TimeProvider clock, ILogger log)
        : base(options, dynamicConfig, clock, log)
    {
        Events = new KernelEvents();
        CreationMarker = new CreationMarker(options);
        RewindMarker = new RewindMarker(options);
        Postmaster = new Postmaster(options.DataDirectory, Events, clock, Observe);
        Backups = new ConfigFileBackups(options);
        Layout = new ConfigLayoutValidator(options);
        Fallback = new StartFallback(options);
    }

    public KernelEvents Events { get; }

    public CreationMarker CreationMarker { get; }
    public RewindMarker RewindMarker { get; }

    public Postmaster Postmaster { get; }

    /// <summary>
    /// Held from the spawn of a postmaster until <see cref="Postmaster"/> tracks the new process. In that interval the
    /// postmaster may already have read its configuration, although no process is reported. Other code takes this lock
    /// to wait for the end of that interval.
    /// </summary>
    public Lock SpawnGate { get; } = new();

    public ConfigFileBackups Backups { get; }

    public ConfigLayoutValidator Layout { get; }

    public StartFallback Fallback { get; }

    /// <summary>Removes the mode bits that PostgreSQL rejects from the data directory, not from its files.</summary>
    /// <remarks>Kubernetes sets them whenever it mounts a volume with <c>fsGroup</c>.</remarks>
    public void RestrictPermissions()
    {
        const UnixFileMode Rejected =
            UnixFileMode.GroupWrite | UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;
        if (UnixFileSystem.Stat(DataDirectory)?.Mode is { } mode && (mode & Rejected) != 0)
        {
            File.SetUnixFileMode(DataDirectory, mode & ~Rejected);
        }
    }

    /// <summary>Searches for a server now, and returns whether there is none. Call it before changing data.</summary>
    /// <remarks>The cached state shows a server that was started by hand only after the next poll.</remarks>
    public bool VerifyStopped()
    {
        if (Postmaster.Process is ServerProcess.None)
        {
            Postmaster.AdoptByScan();
        }

        if (Postmaster.Process is not ServerProcess.None || Postmaster.HasUnidentifiedProcesses())
        {
            return false;
        }

        // A server in other namespaces shows only in its lock file and its socket.
        var mayBeLocked =
            File.Exists(Path.Combine(DataDirectory, PostmasterPidFile.Name))
            && OptionalRead.Run(() => PostmasterPidFile.TryRead(DataDirectory))?.Pid != Postmaster.LastExitedPid;
        return !mayBeLocked || ConnectToOwnAddress() != SocketError.Success;
    }

    /// <summary>Completes a timeline's first WAL segment, if a start or a promotion would fail on it.</summary>
    public void CompleteSwitchSegment()
    {
        if (SwitchSegment.FindIncomplete(DataDirectory) is { } segment)
        {
            segment.Complete();
            PgLog.SwitchSegmentCompleted(Log, Path.GetFileName(segment.FilePath));
        }
    }
}
