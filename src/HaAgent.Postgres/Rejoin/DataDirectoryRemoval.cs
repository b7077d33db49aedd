using HaAgent.Core.Server;
using HaAgent.Postgres.Config;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Rejoin;

/// <summary>The only place that removes or moves a data directory.</summary>
internal sealed class DataDirectoryRemoval(ServerContext context)
{
    private readonly DataDirectoryReader _reader = new(context.Options, context.Marker, context.RewindMarker);

    /// <summary>
    /// Writes the marker, then removes what an earlier attempt of this agent has left. Any other content prevents the creation.
    /// </summary>
    /// <param name="tablespaces">Folders into which the method will write as well.</param>
    /// <returns>The reason why nothing can be created here; null: the directory is empty or missing, and marked.</returns>
    public string? PrepareForCreation(string method, params IEnumerable<string> tablespaces)
    {
        var directory = context.DataDirectory;
        if (context.Postmaster.Process is not ServerProcess.None)
        {
            return $"a server is running in {directory}";
        }

        if (context.Marker.Exists)
        {
            ClearUnfinished();
        }

        if (Obstacle() is { } obstacle)
        {
            return obstacle;
        }

        UnixFile.CreateFolders(Path.GetDirectoryName(directory)!); // absolute, so it has one
        context.RewindMarker.Remove(); // it was about the old content
        context.Marker.Write(
            method,
            tablespaces.Where(folder =>
                !Directory.Exists(folder) || !Directory.EnumerateFileSystemEntries(folder).Any()
            )
        );
        if (Directory.Exists(directory))
        {
            // hidden files and lost+found: the tools refuse these too, except for those that they cannot remove
            ClearContents(directory);
            CloseToOthers();
        }

        return null;
    }

    /// <summary>
    /// Writes the marker, and leaves what is there from an older copy to a method that can use it. See <see cref="KeepForUpdate"/>.
    /// </summary>
    /// <returns>The reason why nothing can be created here; null: there is no server, and what lies here is marked.</returns>
    public string? PrepareForUpdate(string method)
    {
        if (Obstacle() is { } obstacle)
        {
            return obstacle;
        }

        UnixFile.CreateFolders(Path.GetDirectoryName(context.DataDirectory)!); // absolute, so it has one
        context.RewindMarker.Remove(); // it was about the old content
        context.Marker.Write(method);
        return null;
    }

    /// <summary>Leaves the files to the next method or try, without the control file: so nothing starts them, and they count as an empty directory.</summary>
    public void KeepForUpdate()
    {
        var control = Path.Combine(context.DataDirectory, PgControlFile.RelativePath);
        if (File.Exists(control))
        {
            File.Delete(control);
            UnixFile.SynchronizeDirectory(Path.GetDirectoryName(control)!); // a file has one
        }
    }

    private string? Obstacle() =>
        context.Postmaster.Process is not ServerProcess.None ? $"a server is running in {context.DataDirectory}"
        : _reader.Read() is not DataDirectory.Empty ? $"{context.DataDirectory} is not empty"
        : null;

    /// <summary>
    /// PostgreSQL refuses a data directory that other users may read. initdb corrects the mode of an empty one, but pg_basebackup does not.
    /// </summary>
    public void CloseToOthers()
    {
        var directory = context.DataDirectory;
        const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        const UnixFileMode Allowed = Owner | UnixFileMode.GroupRead | UnixFileMode.GroupExecute;
        if ((File.GetUnixFileMode(directory) & ~Allowed) != UnixFileMode.None)
        {
            File.SetUnixFileMode(directory, Owner);
        }
    }

    /// <summary>
    /// After a failed attempt of this agent: removes what it left, or moves it aside if its server ever accepted connections.
    /// </summary>
    public void ClearUnfinished()
    {
        if (context.Marker.HasServed)
        {
            SetAside();
        }
        else
        {
            Remove("its creation did not end well");
        }

        EmptyNotedTablespaces();
        context.Marker.Remove();
    }

    public Task<StepResult> DiscardAsync(DiscardReason reason) =>
        Steps.RunAsync(context, "discarding the data directory", () =>
        {
            if (context.Postmaster.Process is not ServerProcess.None)
            {
                return Task.FromResult<string?>($"a server is running in {context.DataDirectory}");
            }

            if (
                reason != DiscardReason.CreationFailed
                && (context.Layout.ObjectionToCreation(context.Configuration) ?? ObjectionOfTablespaces())
                    is { } objection
            )
            {
                return Task.FromResult<string?>($"no new copy could be made: {objection}"); // so the old one is better than none
            }

            if (reason != DiscardReason.CreationFailed)
            {
                // Mark it first: half a data directory would still look like a server to the next agent.
                context.RewindMarker.Write();
            }

            if (
                reason != DiscardReason.CreationFailed
                && context.Configuration.ReplicaMethods[0] is { KeepsData: true } method
            )
            {
                context.Marker.Write(method.Name);
                KeepForUpdate();
                context.RewindMarker.Remove();
                PgLog.Kept(context.Log, context.DataDirectory, method.Name);
                return Task.FromResult<string?>(null);
            }

            switch (reason)
            {
                case DiscardReason.CreationFailed when context.Marker.Exists && !context.Marker.HasServed:
                    Remove("its creation did not end well");
                    break;
                case DiscardReason.CreationFailed:
                    SetAside();
                    break;
                case DiscardReason.Requested:
                    Remove("an operator has asked for a new copy");
                    break;
                default:
                    // The operator has asked for it by remove_data_directory_on_...
                    Remove(
                        reason == DiscardReason.RewindFailed
                            ? "the rewind failed"
                            : "its timeline has diverged from the leader's"
                    );
                    break;
            }

            context.RewindMarker.Remove();
            EmptyNotedTablespaces();
            context.Marker.Remove();
            return Task.FromResult<string?>(null);
        });

    /// <summary>Files of another version stay in the folder of a tablespace, and pg_basebackup refuses a folder that is not empty.</summary>
    private string? ObjectionOfTablespaces()
    {
        if (
            context.Configuration.BaseBackupArguments.Any(argument =>
                argument.StartsWith("--tablespace-mapping", StringComparison.Ordinal)
            )
        )
        {
            return null; // it may lead the new copy to another folder
        }

        return
            LinkedFolder.Of(context.DataDirectory).SelectMany(linked => linked.OtherEntries()).FirstOrDefault()
                is { } foreign
            ? $"{foreign} does not belong to this server, and pg_basebackup needs an empty folder for a tablespace. Remove it if nobody needs it, or name "
                + "another folder with tablespace-mapping in postgresql.basebackup"
            : null;
    }

    /// <summary>
    /// Removes all content, also in the folders that <c>pg_wal</c> and tablespaces point to. What cannot be removed is moved aside.
    /// </summary>
    private void Remove(string reason)
    {
        var directory = context.DataDirectory;
        if (!Directory.Exists(directory) || !Directory.EnumerateFileSystemEntries(directory).Any())
        {
            return;
        }

        var linkedFolders = OwnLinkedFolders(); // find them now, because the file with the version is removed next
        try
        {
            foreach (var linked in linkedFolders)
            {
                Delete(linked.OwnEntries());
            }

            ClearContents(directory);
            PgLog.Removed(context.Log, directory, reason);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            PgLog.StepFailed(context.Log, $"removing {directory}", e.Message);
            new MoveAside(context.Log).Run(directory, linkedFolders);
        }
    }

    private void SetAside()
    {
        if (Directory.Exists(context.DataDirectory))
        {
            new MoveAside(context.Log).Run(context.DataDirectory, OwnLinkedFolders());
        }
    }

    /// <summary>The real places of <c>pg_wal</c> and the tablespaces, if they are outside and no other server uses them too.</summary>
    private List<LinkedFolder> OwnLinkedFolders()
    {
        var linkedFolders = LinkedFolder.Of(context.DataDirectory);
        linkedFolders.RemoveAll(IsOfAnother);
        return linkedFolders;
    }

    /// <summary>A base backup that has failed leaves its tablespaces, and no links to them.</summary>
    private void EmptyNotedTablespaces()
    {
        foreach (var folder in context.Marker.Tablespaces.Where(Directory.Exists))
        {
            var noted = new LinkedFolder(folder, UnixFile.Canonical(folder) ?? folder, "PG_");
            if (noted.OwnEntries().Any() && !IsOfAnother(noted))
            {
                Delete(noted.OwnEntries());
                PgLog.Removed(context.Log, folder, "a base backup did not end well");
            }
        }
    }

    private bool IsOfAnother(LinkedFolder linked)
    {
        var other = linked.OtherUser(context.DataDirectory);
        if (other is not null)
        {
            PgLog.LeftToAnother(context.Log, linked.Folder, linked.Link, other);
        }

        return other is not null;
    }

    /// <summary>
    /// The directory itself stays: it may be a mount point, and its owner and mode are the operator's.
    /// </summary>
    private static void ClearContents(string directory) =>
        Delete(new DirectoryInfo(directory).EnumerateFileSystemInfos().Where(entry => entry.Name != "lost+found"));

    private static void Delete(IEnumerable<FileSystemInfo> entries)
    {
        foreach (var entry in entries)
        {
            if (entry is DirectoryInfo { LinkTarget: null } folder)
            {
                folder.Delete(recursive: true);
            }
            else
            {
                entry.Delete();
            }
        }
    }
}
