using System.Diagnostics;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Archiving;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>
/// Prepares the data directory for creation, removes it, or moves it aside. All such changes go through this class.
/// </summary>
/// <remarks>
/// Two marker files next to the directory record unfinished work. The creation marker shows that the directory is being
/// created. The rewind marker shows that the directory is being rewound or removed.
/// </remarks>
internal sealed class DataDirectoryManager(ServerStorage context)
{
    private readonly DataDirectoryReader _reader = new(context.Options, context.CreationMarker, context.RewindMarker);
    private readonly DataDirectoryRemover _remover = new(context);

    /// <summary>
    /// Removes the leftovers of a failed creation and writes the creation marker. Fails if a server is running, or if
    /// the directory contains anything other than such leftovers.
    /// </summary>
    /// <param name="tablespaces">The tablespace directories that the creation method will write to.</param>
    /// <returns>An error message, or null if the directory is now marked and is empty or missing.</returns>
    public ErrorMessage? PrepareForCreation(string method, params IEnumerable<string> tablespaces)
    {
        var directory = context.DataDirectory;
        if (!context.VerifyStopped())
        {
            return $"a server is running in {directory}";
        }

        CleanUpFailedCreation();
        if (ValidateEmptyAndStopped() is { } problem)
        {
            return problem;
        }

        UnixFileSystem.CreatePrivateDirectories(Path.GetDirectoryName(directory)!);
        context.RewindMarker.Remove(); // The marker referred to the old contents.
        context.CreationMarker.Write(
            method,
            tablespaces.Where(path => !UnixFileSystem.Exists(path) || !Directory.EnumerateFileSystemEntries(path).Any())
        );
        if (Directory.Exists(directory))
        {
            // A directory with only hidden files counts as empty, but initdb and pg_basebackup reject it. Remove
            // everything except lost+found.
            _remover.ClearContents(directory);
            context.RestrictPermissions();
        }

        return null;
    }

    /// <summary>
    /// Writes the creation marker but leaves existing files in place, for a replica creation method that can reuse
    /// them. Fails if the control file still exists; <see cref="KeepFilesForReuse"/> must have deleted it.
    /// </summary>
    /// <returns>An error message, or null if no server is running and the directory is now marked.</returns>
    public ErrorMessage? PrepareForReuse(string method)
    {
        if (ValidateEmptyAndStopped() is { } problem)
        {
            return problem;
        }

        UnixFileSystem.CreatePrivateDirectories(Path.GetDirectoryName(context.DataDirectory)!);
        context.RewindMarker.Remove(); // The marker referred to the old contents.
        context.CreationMarker.Write(method);
        return null;
    }

    /// <summary>
    /// Keeps the files so that a later replica creation can reuse them, but deletes the control file. No server can
    /// then start from the files, and the directory counts as empty.
    /// </summary>
    public void KeepFilesForReuse()
    {
        var control = Path.Combine(context.DataDirectory, PgControlFile.RelativePath);
        if (File.Exists(control))
        {
            File.Delete(control);
            UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(control)!);
        }

        // A control file that appears before the next creation belongs to data that an operator has put here.
        context.CreationMarker.IsOfThisProcess = false;
    }

    /// <summary>
    /// Removes the data directory if it is empty, so that a custom command can create it. A symbolic link or a mount
    /// point is kept, because it determines where the data is stored.
    /// </summary>
    /// <returns>Whether the directory was removed.</returns>
    public bool TryRemoveEmptyDirectory()
    {
        var directory = new DirectoryInfo(context.DataDirectory);
        if (!directory.Exists || directory.LinkTarget is not null)
        {
            return false;
        }

        try
        {
            directory.Delete(recursive: false);
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false; // The directory is not empty, is a mount point, or has a read-only parent.
        }
    }

    private ErrorMessage? ValidateEmptyAndStopped()
    {
        if (!context.VerifyStopped())
        {
            return $"a server is running in {context.DataDirectory}";
        }

        return _reader.Read() is DataDirectory.Empty ? null : $"{context.DataDirectory} is not empty";
    }

    /// <summary>
    /// Removes the result of a failed creation, or moves it aside if its server has ever accepted connections. Does
    /// nothing unless the files are certainly such a result.
    /// </summary>
    public void CleanUpFailedCreation()
    {
        if (!HasOnlyLeftovers())
        {
            return;
        }

        if (context.CreationMarker.ServerHasAcceptedConnections)
        {
            _remover.MoveDirectoryAside();
        }
        else
        {
            _remover.Remove("it is incomplete");
        }

        _remover.ClearRecordedTablespaces();
        context.CreationMarker.Remove();
    }

    /// <remarks>
    /// The marker is outside the directory, so it remains if an operator mounts or copies other data there. Nothing in
    /// the files distinguishes such data from the copy of an earlier agent.
    /// </remarks>
    private bool HasOnlyLeftovers()
    {
        var hasControlFile = UnixFileSystem.Exists(Path.Combine(context.DataDirectory, PgControlFile.RelativePath));
        return context.CreationMarker.Exists && (context.CreationMarker.IsOfThisProcess || !hasControlFile);
    }

    /// <inheritdoc cref="IServerData.DiscardDataDirectoryAsync"/>
    public Task<StepResult> DiscardAsync(
        DiscardReason reason,
        ArchiveBacklog backlog,
        ReplacedData replaced,
        ReplicaCreationPlan? replacement,
        CancellationToken cancellationToken
    ) =>
        StepRunner.RunAsync(context, "discarding the data directory", () =>
            Task.FromResult(Discard(reason, backlog, replaced, replacement, cancellationToken))
        );

    /// <summary>Returns why the method could not create a replica in place of the present data, or null.</summary>
    public ErrorMessage? ValidateRebuild(ReplicaMethod method) =>
        context.Layout.ValidateForCreation(context.Configuration)?.Text
        ?? (method.KeepsData ? null : ValidateTablespaceDirectories());

    private ErrorMessage? Discard(
        DiscardReason reason,
        ArchiveBacklog backlog,
        ReplacedData replaced,
        ReplicaCreationPlan? replacement,
        CancellationToken cancellationToken
    )
    {
        if (!context.VerifyStopped())
        {
            return $"a server is running in {context.DataDirectory}";
        }

        if (reason == DiscardReason.CreationFailed)
        {
            return DiscardFailedBootstrap();
        }

        // First check that a new replica can be created. If it cannot, keep the old data.
        var method = replacement is { ForceBaseBackup: true }
            ? ReplicaMethod.BaseBackup
            : context.Configuration.ReplicaMethods[0];
        if (ValidateRebuild(method) is { } problem)
        {
            return $"the replica could not be recreated: {problem}";
        }

        backlog.SaveBeforeRemoval(cancellationToken);
        new ServerLogs(context).MoveAside();
        if (method.KeepsData && TryDiscardForReuse(backlog, method.Name))
        {
            return null;
        }

        // Write the rewind marker first. If the agent dies during the removal, the marker keeps the next agent process
        // from using the partly removed directory.
        context.RewindMarker.Write();
        if (_reader.Read() is not DataDirectory.Empty)
        {
            replaced.KeepIfPossible(_remover.GetExclusiveLinkedDirectories(), replacement?.SystemIdentifier);
        }

        _remover.Remove(Describe(reason));
        context.RewindMarker.Remove();
        _remover.ClearRecordedTablespaces();
        context.CreationMarker.Remove();
        return null;
    }

    /// <summary>Leaves the files for a method that overwrites them.</summary>
    /// <returns>False if the disk is too full for the creation marker, so that the files must be removed.</returns>
    private bool TryDiscardForReuse(ArchiveBacklog backlog, string method)
    {
        // The operator may have started the server while the backlog was saved.
        UnusedData.Verify(context, context.DataDirectory);
        context.RewindMarker.Write();
        try
        {
            context.CreationMarker.Write(method);
        }
        catch (IOException e) when (e.HResult == Libc.ENOSPC)
        {
            return false;
        }

        KeepFilesForReuse();
        backlog.Kept.Delete();
        context.RewindMarker.Remove();
        PgLog.FilesKept(context.Log, context.DataDirectory, method);
        return true;
    }

    private static string Describe(DiscardReason reason) =>
        reason switch
        {
            DiscardReason.Requested => "an operator requested reinitialization",
            DiscardReason.RewindFailed => "the rewind failed",
            DiscardReason.DivergedTimelines => "its timeline has diverged from the leader's",
            _ => throw new UnreachableException(), // DiscardFailedBootstrap handles CreationFailed.
        };

    private ErrorMessage? DiscardFailedBootstrap()
    {
        if (_reader.Read() is DataDirectory.Unreadable unreadable)
        {
            return unreadable.Detail;
        }

        if (!context.CreationMarker.Exists)
        {
            _remover.MoveDirectoryAside(); // The bootstrap has failed after the creation of the directory.
            return null;
        }

        CleanUpFailedCreation();
        return context.CreationMarker.Exists
            ? $"{context.DataDirectory} has data that this agent did not create"
            : null;
    }

    /// <summary>
    /// Returns an error message if a tablespace directory contains files that do not belong to this server, such as
    /// those of another major version. The agent does not remove such files, and pg_basebackup rejects a non-empty
    /// directory.
    /// </summary>
    private ErrorMessage? ValidateTablespaceDirectories()
    {
        if (
            context.Configuration.BaseBackupArguments.Any(argument =>
                argument.StartsWith("--tablespace-mapping", StringComparison.Ordinal)
            )
        )
        {
            return null; // The mapping may direct the base backup to another directory.
        }

        return
            LinkedDirectory
                .FindAll(context.DataDirectory)
                .SelectMany(linked => linked.GetForeignEntries())
                .FirstOrDefault()
                is { } foreignEntry
            ? $"{foreignEntry} does not belong to this server, and pg_basebackup needs an empty directory for a tablespace. "
                + "Remove the entry if it is unused, or set another directory with tablespace-mapping in postgresql.basebackup"
            : null;
    }
}
