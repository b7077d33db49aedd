using HaAgent.Model.Operations;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Configuration.Parameters;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using static HaAgent.Features.Runbooks.Cutover.DataFiles;
using static HaAgent.Model.Operations.StepFailedException;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Exchanges the data of the stopped server for new data, by renaming. Each method can be repeated.</summary>
/// <remarks>
/// The data directory, the WAL directory and the operator's files in them, such as the configuration, stay in place.
/// <c>global</c> leaves first and arrives last, so no server can start from an incomplete directory. Each method checks
/// its preconditions on the disk, and throws <see cref="StepFailedException"/> if they do not hold, so no sequence of
/// calls deletes the last copy of the data.
/// <para>
/// The caller uses <see cref="BeginAsync"/>, fills <see cref="New"/>, and then calls <see cref="MarkReady"/> and
/// <see cref="Install"/>. Until a server has run on the new data, <see cref="RevertAsync"/> undoes all of that.
/// </para>
/// </remarks>
internal sealed class DataExchange(ServerStorage context, long generation)
{
    public DurableFiles Files { get; init; } = new();

    /// <summary>The work directory of this generation. It is on the same mount as the data directory.</summary>
    public string Root => WorkDirectories.GetPath(context.DataDirectory, generation);

    public string New => Path.Join(Root, "new");

    public string Old => Path.Join(Root, "old");

    /// <summary>
    /// The archive of the new catalog, relative to the data directory, from which replicas can read it.
    /// </summary>
    public string ArchiveName => $"pgsql_tmp.haagent-{generation}.tar";

    /// <summary>Whether the old data of a restore is here. Only the operator may delete it.</summary>
    public bool KeepsOld => ReadState().MustKeepOld && HasOld;

    /// <summary>Whether the complete new data is in <see cref="New"/>, or has moved to the data directory.</summary>
    public bool HasNewData => IsInstalled ? HasData(Live) : IsUnusedNewData(New);

    private bool IsInstalled => ReadState().Phase == ExchangePhase.NewInstalled;

    private bool HasOld => ReadState().Phase != ExchangePhase.OldInPlace;

    private string Live => context.DataDirectory;

    /// <summary>Exists if only the operator may delete the old data.</summary>
    private string KeepMarker => Path.Join(Root, "keep");

    /// <summary>Exists once the new data is complete, and holds the hash of its control file.</summary>
    private string ReadyMarker => Path.Join(Root, "ready");

    /// <summary>Exists once all old data has left the data directory.</summary>
    private string MovedMarker => Path.Join(Root, "moved");

    /// <summary>Lists the work directories for the WAL and the tablespaces.</summary>
    private string DirectoryList => Path.Join(Root, "directories");

    /// <summary>Creates a directory from which a rename reaches a tablespace or the WAL directory.</summary>
    /// <param name="name"><c>old</c>, or any other name for new data.</param>
    public string CreateDirectoryFor(string location, string name)
    {
        var work = WorkDirectories.GetPath(location, generation);
        PrivateDirectory.Create(Files.CreateDirectory(Path.GetDirectoryName(work)!));

        // List the directory before creating it, so that the cleanup finds it after a crash.
        Files.Write(DirectoryList, string.Join('\n', ReadDirectoryList().Union([work])));
        PrivateDirectory.Create(Files.CreateDirectory(work));
        return Files.CreateDirectory(Path.Join(work, name));
    }

    /// <summary>Removes what an earlier attempt has left, and creates an empty <see cref="New"/>.</summary>
    public async Task BeginAsync()
    {
        await DeleteNewAsync();
        PrivateDirectory.Create(Files.CreateDirectory(Path.GetDirectoryName(Root)!));
        PrivateDirectory.Create(Files.CreateDirectory(Root));
        Files.CreateDirectory(New);
    }

    /// <summary>Records that <see cref="New"/> is complete. Nothing else is ever installed.</summary>
    /// <param name="keepsOld">Whether the old data is kept, and must make room in the tablespaces.</param>
    public void MarkReady(bool keepsOld)
    {
        var hash = HashControlFile(New) ?? throw new StepFailedException($"{New} has no control file");

        // A rewind of this member removes the work directories that are inside its tablespaces.
        var missing = Array.Find(ReadDirectoryList(), work => !Directory.Exists(work));
        Require(missing is null, $"{missing} has been removed, so the new data is incomplete; start again");
        if (keepsOld)
        {
            Files.Write(KeepMarker, "");
        }

        Files.Write(ReadyMarker, hash);
    }

    /// <summary>Moves the old data to <see cref="Old"/>, where a server can run from it.</summary>
    public void MoveOut()
    {
        Require(HasData(New), $"the new data in {New} is missing");

        // If the data directory was filled again after an earlier call, the files of two clusters would be mixed.
        Require(!HasOld || !HasData(Live), $"{Live} has received other data in the meantime");
        if (ReadState().IsOldMovedOut)
        {
            return;
        }

        // Prepare the directories that stay in place. A rename cannot leave a mount, so a separate WAL directory gets
        // its own work directory.
        Files.CreateDirectory(Path.Join(Old, TemporaryStatistics));
        var wal = Files.CreateDirectory(Path.Join(Live, Wal));
        if (!Path.Exists(Path.Join(Old, Wal)) && IsSeparate(wal))
        {
            SetLink(Path.Join(Old, Wal), CreateDirectoryFor(UnixFileSystem.GetRealPath(wal) ?? wal, "old"));
        }

        // Move the data first. Once "global" has gone, no server can start and miss its WAL.
        MoveFromDataDirectory(Old);
        Files.Move(ListEntries(wal), Path.Join(Old, Wal));

        // Restored tablespaces have the same file names as the old ones, which must make room. In an upgrade, each
        // version has its own subdirectory. A link that already leads to a work directory is from an earlier call.
        var tablespaces = ReadState().MustKeepOld ? FindTablespaces(Old) : [];
        foreach (var tablespace in tablespaces.Where(linked => WorkDirectories.FindLocation(linked.Link) is null))
        {
            var target = CreateDirectoryFor(tablespace.Target, "old");
            Files.Move(ListOwnEntries(tablespace), target);
            SetLink(tablespace.Link, target);
        }

        Files.Write(MovedMarker, "");
    }

    /// <summary>Moves the old data out of the data directory, and the new data into it.</summary>
    public void Install()
    {
        Require(HasNewData, $"the new data in {New} is missing or incomplete");
        if (!IsInstalled)
        {
            MoveOut();

            // These markers describe the old data, and must not make the HA loop treat the new data as incomplete.
            context.CreationMarker.Remove();
            context.RewindMarker.Remove();
            RestoreLostConfiguration();

            // The tablespaces and the WAL must be in place before "global" arrives and a server can start. The WAL is
            // copied, because its directory may be on another volume.
            ListEntries(Path.Join(New, "pg_tblspc")).ForEach(MoveTablespaceIn);
            Files.CopyTree(Path.Join(New, Wal), Path.Join(Live, Wal));
            MoveToDataDirectory(New);
        }

        // The WAL is now in the data directory, so delete it from the work directory. This is outside the condition,
        // because an earlier call may have been interrupted after it installed the data.
        Files.Delete(UnusedData.Verify(context, New), Path.Join(New, Wal));
    }

    /// <summary>Puts the old data back and deletes the new data, on which no server may have run.</summary>
    public async Task RevertAsync()
    {
        if (IsInstalled)
        {
            // A server that has run may have acknowledged commits. After an upgrade, it has also changed the files that
            // both versions share.
            Require(IsUnusedNewData(Live), "a server may have run on the new data, so there is no way back");
            Require(HasData(Old), "there is no old data to return to");
        }
        else
        {
            Require(!HasOld || !HasData(Live), $"{Live} has received other data in the meantime");
        }

        // Retrace the installation. Each part checks the disk, because either direction may have been interrupted.
        await RemoveServersAsync();
        if (ReadState().IsOldMovedOut)
        {
            RemoveNewFromDataDirectory();
        }

        if (Directory.Exists(Old) && !HasData(Live))
        {
            MoveOldBack();
        }

        await DeleteNewAsync();
    }

    /// <summary>Completes or undoes an exchange whose operation has ended, and removes what it has left.</summary>
    /// <param name="isReplacementRunning">Whether a server on the data directory answers queries.</param>
    /// <returns>False if the old data must wait for such a server.</returns>
    public async Task<bool> CleanUpAsync(LastingState state, bool isReplacementRunning)
    {
        // The HA loop fills a data directory that the operator has emptied.
        var wasEmptied = context.CreationMarker.Exists || !Directory.Exists(Path.Join(Live, Wal));
        var isSuperseded = HasOld && (HasData(Live) || wasEmptied);
        var isInterrupted = !IsInstalled && !isSuperseded;
        if (isInterrupted && HasNewData && state.Generation?.Number == generation && !isReplacementRunning)
        {
            // The DCS has committed this generation, so the cluster needs the new data.
            Install();
        }
        else if (isInterrupted || (state.IsRevoked(generation) && IsUnusedNewData(Live) && HasData(Old)))
        {
            // The generation was never committed, or was revoked before a server ran on it.
            await RevertAsync();
        }
        else if (!KeepsOld && isReplacementRunning)
        {
            if (HasOld && !IsSameCluster(state))
            {
                return true; // The old data may be the last copy of its cluster, so it is left to the operator.
            }

            await DeleteOldAsync(isReplacementRunning);
        }

        return KeepsOld || !HasOld;
    }

    /// <summary>Checks that the exchange will be able to rename each directory. Changes nothing.</summary>
    /// <exception cref="StepFailedException">A directory cannot be renamed.</exception>
    public void CheckLayout()
    {
        var directories = ListServerEntries(Live)
            .Append(Path.Join(Live, Global))
            .Where(path => new DirectoryInfo(path) is { Exists: true, LinkTarget: null });
        if (directories.SelectMany(MountPoints.FindAll).FirstOrDefault() is { } mounted)
        {
            throw new StepFailedException(
                $"{mounted} is a mount point, so it cannot be replaced; move its files to the volume of the data directory"
            );
        }
    }

    /// <summary>Deletes new data that has not begun to replace the old data.</summary>
    public Task DeleteNewAsync()
    {
        Require(!HasOld, $"{Old} holds earlier data of this member");
        return DeleteAllAsync();
    }

    /// <summary>Deletes the old data, whose replacement must work.</summary>
    /// <param name="isReplacementRunning">Whether a server on the data directory answers queries.</param>
    public Task DeleteOldAsync(bool isReplacementRunning)
    {
        Require(
            !HasOld || (isReplacementRunning && HasData(Live)),
            $"{Old} is kept, because no server runs on the data that replaces it"
        );
        return DeleteAllAsync();
    }

    /// <summary>Returns whether a directory may be on another mount than its parent.</summary>
    private static bool IsSeparate(string directory) =>
        new DirectoryInfo(directory).LinkTarget is not null || MountPoints.Contains(directory);

    /// <summary>No other method reads the marker files.</summary>
    private ExchangeState ReadState()
    {
        if (WorkDirectories.FindNewerVersion(Live, generation) is { } newer)
        {
            throw new StepFailedException(newer.Message);
        }

        var hash = File.Exists(ReadyMarker) ? File.ReadAllText(ReadyMarker) : null;
        var phase = ExchangePhase.OldInPlace;
        if (File.Exists(MovedMarker))
        {
            phase = hash is not null && !HasData(New) ? ExchangePhase.NewInstalled : ExchangePhase.OldMovedOut;
        }
        else if (HasData(Old) || ListServerEntries(Old).Any())
        {
            phase = ExchangePhase.OldPartlyMoved;
        }

        return new(phase, MustKeepOld: File.Exists(KeepMarker), hash);
    }

    /// <summary>Returns false if the data directory holds an unrelated cluster, as after a new bootstrap.</summary>
    private bool IsSameCluster(LastingState state) =>
        ReadSystemIdentifier(Live) is { } live
        && (live == state.Generation?.SystemIdentifier || live == ReadSystemIdentifier(Old));

    /// <summary>
    /// Returns whether the control file is still as <see cref="MarkReady"/> saw it. Each start changes it.
    /// </summary>
    private bool IsUnusedNewData(string directory) =>
        ReadState().NewDataHash is { } hash && hash == HashControlFile(directory);

    private async Task DeleteAllAsync()
    {
        await RemoveServersAsync();
        var unused = UnusedData.Verify(context, Old, New);

        // What an interrupted deletion leaves must not look like data to install or to return to.
        Files.Delete(unused, ReadyMarker, Path.Join(Old, Global), Path.Join(New, Global));

        // Two major versions share a tablespace, each with a subdirectory of its own.
        var livePrefix = LinkedDirectory.GetTablespacePrefix(Live);
        var obsolete = FindTablespaces(Old)
            .Concat(FindTablespaces(New))
            .Where(linked => livePrefix is not null && linked.Prefix != livePrefix);
        Files.Delete(unused, obsolete.SelectMany(ListOwnEntries).Append(Path.Join(Live, ArchiveName)));

        // A recovery may have made pg_tblspc read-only, which would prevent the deletion. The root goes last, because
        // it holds the list of the other work directories.
        RestoredServer.PermitLinks(New);
        foreach (var work in ReadDirectoryList().Append(Root))
        {
            Files.Delete(unused, work);
            if (Path.GetDirectoryName(work) is { } parent && ListEntries(parent) is [])
            {
                Files.Delete(unused, parent);
            }
        }
    }

    /// <summary>Moves a restored tablespace from its work directory to its location.</summary>
    private void MoveTablespaceIn(string link)
    {
        if (WorkDirectories.FindLocation(link) is not { } location)
        {
            return;
        }

        // The tablespace may have outlived a lost data directory.
        var orphans = ListEntries(link).Select(path => Path.Join(location, Path.GetFileName(path)));
        Files.Move(orphans, CreateDirectoryFor(location, "old"));
        Files.Move(ListEntries(link), Files.CreateDirectory(location));
        SetLink(link, location);
    }

    /// <summary>
    /// Undoes a complete or an interrupted <see cref="Install"/>, and leaves the data directory without data.
    /// </summary>
    private void RemoveNewFromDataDirectory()
    {
        MoveFromDataDirectory(New);
        var unused = UnusedData.Verify(context, Live, New);
        Files.Delete(unused, ReadyMarker);

        // An interrupted installation may have moved the files of a tablespace without changing its link. Complete
        // that move, so that the files can be found and deleted.
        ListEntries(Path.Join(New, "pg_tblspc")).FindAll(link => ListEntries(link) is []).ForEach(MoveTablespaceIn);
        var placed = FindTablespaces(New).Where(linked => WorkDirectories.FindLocation(linked.Link) is null);
        Files.Delete(unused, placed.SelectMany(ListOwnEntries));
        Files.Delete(unused, ListEntries(Path.Join(Live, Wal)));

        // The links of the new data will lead to the old tablespaces again.
        Files.Delete(unused, New, MovedMarker);
    }

    /// <summary>
    /// Undoes <see cref="MoveOut"/>. The tablespaces and the WAL return before the data that needs them.
    /// </summary>
    private void MoveOldBack()
    {
        // pg_upgrade renames the control file before it links the first relation.
        var control = Path.Join(Old, PgControlFile.RelativePath);
        if (File.Exists(control + ".old"))
        {
            Files.Rename(control + ".old", control);
        }

        foreach (var work in ReadDirectoryList())
        {
            Files.Move(ListEntries(Path.Join(work, "old")), WorkDirectories.FindLocationOfWork(work)!);
        }

        foreach (var link in ListEntries(Path.Join(Old, "pg_tblspc")))
        {
            if (WorkDirectories.FindLocation(link) is { } location)
            {
                SetLink(link, location);
            }
        }

        Files.Move(ListEntries(Path.Join(Old, Wal)), Path.Join(Live, Wal));
        MoveToDataDirectory(Old);
    }

    /// <summary>Takes the operator's files from the backup, for a member that has lost its data directory.</summary>
    private void RestoreLostConfiguration()
    {
        // A data directory that still has this file keeps its present configuration. Only a restore has a backup to
        // take one from.
        var autoConf = PostgresConfFile.GetAutoConfPath(Live);
        if (File.Exists(autoConf) || !ReadState().MustKeepOld)
        {
            return;
        }

        var operatorFiles = ListEntries(New).Except(ListServerEntries(New).Append(Path.Join(New, Global)));
        Files.Move(operatorFiles.Where(path => !Path.Exists(Path.Join(Live, Path.GetFileName(path)))), Live);
        context.RestrictPermissions();
        var saved = Path.Join(Live, RestoredServer.SavedAutoConf);
        if (File.Exists(saved))
        {
            Files.Rename(saved, autoConf);
        }

        CopiedDataDirectory.PrepareForStart(context);
    }

    /// <summary>Replaces a link atomically, so that a crash cannot leave a tablespace without one.</summary>
    private void SetLink(string link, string target)
    {
        var temporary = Path.Join(Root, "link");
        File.Delete(temporary);
        File.CreateSymbolicLink(temporary, target);
        Files.Rename(temporary, link);
    }

    private string[] ReadDirectoryList() => File.Exists(DirectoryList) ? File.ReadAllLines(DirectoryList) : [];

    private void MoveFromDataDirectory(string target)
    {
        // The lock keeps the HA loop from starting a server between the check and the move.
        lock (context.SpawnGate)
        {
            if (!context.VerifyStopped())
            {
                throw new StepFailedException($"a server is running in {Live}");
            }

            Files.Move([Path.Join(Live, Global)], target);
        }

        Files.Move(ListServerEntries(Live), target);
    }

    private void MoveToDataDirectory(string source)
    {
        Files.Move(ListServerEntries(source), Live);

        // PG_VERSION may have changed. Select the matching programs before "global" lets the HA loop start a server.
        context.Configuration.RefreshBinDirectory();
        Files.Move([Path.Join(source, Global)], Live);
    }

    private Task RemoveServersAsync()
    {
        // The agent never starts a server on the old data of a restore, so such a server is the operator's.
        var old = new PrivateServer(context, Old);
        Require(!ReadState().MustKeepOld || old.PidFile is null, $"a server is running in {Old}; stop it first");
        var restored = new PrivateServer(context, New);
        return Task.WhenAll(
            old.RemoveAsync(),
            restored.RemoveAsync(),
            new InspectionCopy(context, restored).RemoveAsync()
        );
    }
}
