using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Diverged;
using HaAgent.Postgres.Wal.Files;

namespace HaAgent.Postgres.Wal.Archiving;

/// <summary>
/// The files that the server had not archived when it stopped being the primary, and those that a new primary archives
/// for its predecessors.
/// </summary>
/// <remarks>
/// They are kept inside <c>pg_wal</c>, and are saved outside the data directory before that is overwritten. Methods
/// block on the disk, and throw <see cref="IOException"/> or <see cref="UnauthorizedAccessException"/>. With
/// <c>archive_mode = on</c>, the new primary regards them as archived, and a standby would recycle them, which leaves a
/// permanent gap in the archive.
/// </remarks>
internal sealed class ArchiveBacklog(ServerContext context)
{
    private readonly Lock _gate = new();
    private volatile SurvivingHistory? _leaderHistory;
    private volatile string? _systemIdentifier;

    public KeptWalDirectory Kept { get; } = new(Path.Combine(context.DataDirectory, "pg_wal"));

    /// <summary>The directories that hold the files, for messages.</summary>
    public string Location => string.Join(" and ", new[] { Kept.Root, SavedDirectory }.Where(Directory.Exists));

    private string? SavedDirectory => _systemIdentifier is { } identifier ? GetSavedDirectory(identifier) : null;

    /// <summary>Returns the names in the order of archiving, and publishes their number.</summary>
    public List<string> Refresh()
    {
        lock (_gate)
        {
            _systemIdentifier = ReadDataDirectory()?.SystemIdentifier ?? _systemIdentifier;
            var saved = ListSaved();
            var names = Kept.List().Union(saved).Order(StringComparer.Ordinal).ToList();
            context.Readings.Update(before => before with { UnarchivedWalFiles = names.Count });
            return names;
        }
    }

    /// <summary>Takes over the files of a stopped primary. Does nothing for any other server.</summary>
    public void KeepIfFormerPrimary()
    {
        // With archive_mode = always, a standby retains and archives the files itself.
        if (context.Postmaster.Process is ServerProcess.None && !ArchivesOnStandby() && WasPrimary())
        {
            Keep(Kept);
        }
    }

    /// <summary>Takes over the files of a stopped primary whose timeline no other member can continue.</summary>
    /// <param name="lastSegment">The segment with the shutdown checkpoint, if there is one.</param>
    public void KeepAndApprove(string? lastSegment)
    {
        lock (_gate)
        {
            Keep(Kept, lastSegment is null ? [] : [lastSegment]).ForEach(Kept.Approve);
        }
    }

    /// <summary>Adds a history file, unless the backlog or the server's archiver has one of that name.</summary>
    public void Add(string name, string content) => Add(name, path =>
        {
            AtomicFile.WriteData(path, content, context.DataDirectory);
            return true;
        });

    /// <summary>Adds a file, unless the backlog or the server's archiver has one of that name.</summary>
    /// <param name="write">Writes and flushes the file at the given path, and returns whether it may be added.</param>
    /// <returns>False if <paramref name="write"/> has rejected the file.</returns>
    public bool Add(string name, Func<string, bool> write)
    {
        lock (_gate)
        {
            if (Kept.IsReady(name) || File.Exists(FindPath(name)))
            {
                return true;
            }

            // The name of a temporary file must not begin with a timeline ID.
            var temporary = Kept.GetPath("added");
            Kept.Create();
            try
            {
                if (!write(temporary))
                {
                    return false;
                }

                File.Move(temporary, Kept.GetPath(name));
                Kept.Approve(name);
                context.Readings.Update(before => before with { UnarchivedWalFiles = before.UnarchivedWalFiles + 1 });
                return true;
            }
            finally
            {
                File.Delete(temporary);
            }
        }
    }

    /// <summary>Records the leader's history, so that archiving need not wait until the server has rejoined.</summary>
    public void RecordLeaderHistory(DivergenceFacts facts)
    {
        if (facts.LeaderSystemIdentifier == _systemIdentifier && !facts.LeaderHistory.IsEmpty)
        {
            _leaderHistory = new(facts.LeaderTimeline, facts.LeaderHistory, IsLocalPrimary: false);
        }
    }

    /// <summary>Returns whether a file belongs in the archive, or null if that is not known yet.</summary>
    public bool? Survives(string name)
    {
        if (TimelinePlaceholders.IsPlaceholder(FindPath(name)))
        {
            return Kept.IsApproved(name);
        }

        var size = new FileInfo(FindPath(name)).Length;
        var reading = context.Readings.Latest;
        if (reading.IsRunning && reading.Sql is SqlReading.Answered server)
        {
            var lines = TimelineHistory.ReadFile(context.DataDirectory, server.Timeline)?.Lines ?? [];
            var history = new SurvivingHistory(server.Timeline, lines, !server.InRecovery)
            {
                StreamedTo = server.IsStreaming ? server.Replayed : default,
            };
            if (history.Contains(name, size) is { } survives)
            {
                return survives;
            }
        }

        // The leader's history rejects no file here, because the operator may still choose the local history.
        return Kept.IsApproved(name) || _leaderHistory?.Contains(name, size) == true ? true : null;
    }

    /// <summary>Makes a file available to <c>archive_command</c> in <see cref="Kept"/>.</summary>
    public void Stage(string name)
    {
        Kept.Create();
        if (!File.Exists(Kept.GetPath(name)))
        {
            UnixFileSystem.LinkOrCopy(FindPath(name), Kept.GetPath(name));
        }

        Kept.Approve(name);
    }

    /// <summary>Drops the staged copy of a saved file, so that failed attempts do not fill <c>pg_wal</c>.</summary>
    public void Unstage(string name)
    {
        if (SavedDirectory is { } saved && File.Exists(Path.Combine(saved, name)) && !Kept.IsLinked(name))
        {
            Kept.Release(name);
        }
    }

    /// <summary>Removes a file from the backlog, and the directories with the last file.</summary>
    public void Remove(string name)
    {
        lock (_gate)
        {
            // The saved file comes first, because it may be a hard link to a file that the server will recycle.
            if (SavedDirectory is { } saved && Directory.Exists(saved))
            {
                File.Delete(Path.Combine(saved, name));
                UnixFileSystem.FsyncDirectory(saved);
            }

            // A listing for each file would take quadratic time, so only the end of the backlog is verified.
            Kept.Release(name);
            if (context.Readings.Latest.UnarchivedWalFiles > 1)
            {
                context.Readings.Update(before => before with { UnarchivedWalFiles = before.UnarchivedWalFiles - 1 });
                return;
            }

            if (Refresh().Count > 0)
            {
                return;
            }

            Kept.ReleaseAll();
            if (Directory.Exists(SavedDirectory))
            {
                Directory.Delete(SavedDirectory, recursive: true);
            }
        }
    }

    /// <summary>Saves the files outside the data directory, if possible without copying them.</summary>
    /// <param name="canHideFiles">Whether files of the leader can be hidden from pg_rewind.</param>
    /// <returns>The segments that pg_rewind must not copy from the leader, or null if there are none.</returns>
    public SharedSegments? SaveBeforeRewind(
        DivergenceFacts facts,
        bool canHideFiles,
        CancellationToken cancellationToken
    )
    {
        RecordLeaderHistory(facts);
        var history = TimelineHistory.ReadFile(context.DataDirectory, facts.Local.Timeline)?.Lines ?? [];
        var fork = canHideFiles ? DivergedBranch.Find(facts.Local.Timeline, history, facts).Fork : Lsn.Unknown;

        // pg_rewind overwrites files in place, so a hard link would not protect those that return to pg_wal.
        SaveLocal(needsCopy: name => Kept.IsLinked(name) && !EndsBefore(name, fork), cancellationToken);
        Kept.Create();
        var shared = ListSaved()
            .FindAll(name => EndsBefore(name, fork) && UnixFileSystem.TryLink(GetSavedPath(name), Kept.GetPath(name)));
        foreach (var name in Kept.List().Except(shared))
        {
            ReleaseForRewind(name);
        }

        if (shared.Count == 0)
        {
            Kept.ReleaseAll();
            return null;
        }

        var space = (ulong)new DriveInfo(Kept.WalDirectory).AvailableFreeSpace / 2;
        return new([.. shared], new FileInfo(Kept.GetPath(shared[0])).Length, CopyLimit: fork.Value + space);
    }

    /// <summary>Returns the shared segments to <c>pg_wal</c>, and disowns the files copied from the leader.</summary>
    /// <param name="shared">The result of <see cref="SaveBeforeRewind"/>.</param>
    public void RestoreAfterRewind(SharedSegments? shared)
    {
        if (shared is null)
        {
            Kept.ReleaseAll(); // pg_rewind has copied the leader's backlog, if there is one.
        }
        else
        {
            // Recovery begins at the last checkpoint before the fork point, so it may need these segments.
            List<string> names = [.. shared.Names];
            Kept.Create();
            names.ForEach(name => UnixFileSystem.LinkOrCopy(GetSavedPath(name), Kept.GetPath(name)));
            Kept.Link(names);
        }

        // The leader archives its own files. After a promotion, a refused duplicate would block all archiving.
        var copied = ArchivesOnStandby() ? [] : Kept.ListReady().ToList();
        if (copied.Count > 0)
        {
            Kept.MarkDone(copied);
        }
    }

    /// <summary>Saves the files outside the data directory, which is about to be removed.</summary>
    public void SaveBeforeRemoval(CancellationToken cancellationToken) =>
        SaveLocal(needsCopy: _ => false, cancellationToken);

    /// <summary>Saves the unarchived files of a WAL directory whose data directory is lost.</summary>
    public void SaveOrphaned(string walDirectory, CancellationToken cancellationToken)
    {
        var kept = new KeptWalDirectory(walDirectory);
        Keep(kept);
        Save(kept, needsCopy: _ => false, cancellationToken);
    }

    /// <summary>Returns whether the file is a segment that ends at or before a known LSN.</summary>
    private bool EndsBefore(string name, Lsn lsn)
    {
        var size = new FileInfo(FindPath(name)).Length;
        return WalSegment.IsSegmentName(name) && WalSegment.ParseStart(name, size) + (ulong)size <= lsn.Value;
    }

    private void ReleaseForRewind(string name)
    {
        // An earlier attempt may have saved a hard link that has not been replaced by a copy, because the file has
        // diverged since or may be lost. It must not be archived after pg_rewind has overwritten it.
        var isHardLink =
            SavedDirectory is not null
            && UnixFileSystem.GetIdentity(GetSavedPath(name)) == UnixFileSystem.GetIdentity(Kept.GetPath(name));
        if (isHardLink && Kept.IsLinked(name))
        {
            Remove(name);
        }

        Kept.Release(name);
    }

    /// <summary>Lists the saved files. Those in an inaccessible directory do not count as saved.</summary>
    private List<string> ListSaved() =>
        Directory.Exists(SavedDirectory) ? KeptWalDirectory.ListWalFiles(SavedDirectory) : [];

    private void SaveLocal(Func<string, bool> needsCopy, CancellationToken cancellationToken)
    {
        // After an interrupted rewind or creation, pg_wal holds files of another member.
        if (context.RewindMarker.Exists || context.CreationMarker.Exists || !UnixFileSystem.Exists(Kept.WalDirectory))
        {
            return;
        }

        if (ArchivesOnStandby() || WasPrimary() || ReadDataDirectory() is null)
        {
            Keep(Kept);
        }

        Save(Kept, needsCopy, cancellationToken);
    }

    private List<string> Keep(KeptWalDirectory kept, params string[] additionalFiles)
    {
        lock (_gate)
        {
            var names = kept.ListReady().Union(FindUnmarkedSegments(kept)).Union(additionalFiles).ToList();
            if (names.Count > 0)
            {
                kept.Keep(names);
                ArchivingLog.Kept(context.Log, names.Count, kept.Root);
            }

            return names;
        }
    }

    /// <summary>PostgreSQL does not flush the marker of a complete segment, so a crash can lose it.</summary>
    private IEnumerable<string> FindUnmarkedSegments(KeptWalDirectory kept)
    {
        var isArchiving = context.Configuration.ArchiveMode is "on" or "always";
        var segments = isArchiving ? WalSegment.List(kept.WalDirectory) : [];
        return segments
            .SkipLast(1)
            .Where(segment => segment.Timeline == segments[^1].Timeline && !kept.IsDone(segment.Name))
            .Select(segment => Path.GetFileName(segment.FilePath));
    }

    private void Save(KeptWalDirectory kept, Func<string, bool> needsCopy, CancellationToken cancellationToken)
    {
        try
        {
            SaveFiles(kept, needsCopy, cancellationToken);
            context.WalSave.EndWait();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            if (context.WalSave.TryBeginWait("the unarchived WAL cannot be saved"))
            {
                throw new IOException(
                    $"the unarchived WAL in {kept.Root} cannot be saved: {e.Message}. Fix archiving, set haagent.diverged_wal.dir, or run \"{context.WalSave.Command}\"",
                    e
                );
            }

            ArchivingLog.Discarded(context.Log, kept.List().Except(ListSaved()).Count());
        }
    }

    private void SaveFiles(KeptWalDirectory kept, Func<string, bool> needsCopy, CancellationToken cancellationToken)
    {
        var files = kept.List().ConvertAll(name => new FileInfo(kept.GetPath(name)));
        files.RemoveAll(IsKnownToHaveDiverged);
        if (files.Count == 0)
        {
            return;
        }

        _systemIdentifier = WalSegment.List(kept.WalDirectory).LastOrDefault()?.SystemIdentifier ?? _systemIdentifier;
        var target = SavedDirectory ?? throw new IOException("no directory outside the data directory is writable");
        UnixFileSystem.CreatePrivateDirectories(target);

        var toCopy = files.FindAll(file =>
            needsCopy(file.Name) || !UnixFileSystem.TryLink(file.FullName, GetSavedPath(file.Name))
        );

        // Use at most half of the free space, because pg_rewind destroys the data directory if the disk fills up.
        if (toCopy.Sum(file => file.Length) > new DriveInfo(target).AvailableFreeSpace / 2)
        {
            throw new IOException($"{target} has too little free space");
        }

        foreach (var file in toCopy)
        {
            cancellationToken.ThrowIfCancellationRequested();
            UnixFileSystem.LinkOrCopy(file.FullName, GetSavedPath(file.Name), mayLink: false);
        }

        UnixFileSystem.FsyncDirectory(target);
        UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(target)!);
        ArchivingLog.Kept(context.Log, files.Count, target);
    }

    /// <summary>Without evidence from the leader's history, the archive may need the file, so it is saved.</summary>
    private bool IsKnownToHaveDiverged(FileInfo file) => _leaderHistory?.Contains(file.Name, file.Length) is false;

    private string GetSavedPath(string name) => Path.Combine(SavedDirectory!, name);

    /// <summary>The name includes the system identifier, so that a later cluster never archives these files.</summary>
    private string? GetSavedDirectory(string systemIdentifier) =>
        DivergedWalArchive.Locate(context.Options) is { } location
        && !location.IsInside(context.DataDirectory, Kept.WalDirectory)
            ? Path.Combine(location.Root, "unarchived-" + systemIdentifier)
            : null;

    private string FindPath(string name) =>
        !File.Exists(Kept.GetPath(name)) && SavedDirectory is { } saved
            ? Path.Combine(saved, name)
            : Kept.GetPath(name);

    private bool ArchivesOnStandby() => context.Configuration.ArchiveMode == "always";

    /// <summary>The markers of any other server may have been copied from a primary that archives the files.</summary>
    private bool WasPrimary()
    {
        var directory = ReadDataDirectory();
        if (directory is null || directory.HasBackupLabel || directory.IsDamaged)
        {
            return false;
        }

        return directory.State is not (ControlState.InArchiveRecovery or ControlState.ShutDownInRecovery);
    }

    private DataDirectory.Initialized? ReadDataDirectory() =>
        new DataDirectoryReader(context.Options, context.CreationMarker, context.RewindMarker).Read()
        as DataDirectory.Initialized;
}
