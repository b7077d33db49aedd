using HaAgent.Postgres.FileSystem;
using HaAgent.Postgres.Runtime;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Provisioning;

/// <summary>
/// Moves a data directory aside by renaming it to <c>NAME.failed</c>. This server's files in each linked <c>pg_wal</c>
/// or tablespace directory are moved to a <c>.failed</c> sibling of that directory. If one move fails, all moves are
/// undone.
/// </summary>
internal sealed class DataDirectoryMover(ILogger log)
{
    private readonly Stack<Action> _undo = new();

    /// <summary>Moves the data directory and the linked files aside. An older <c>NAME.failed</c> is deleted.</summary>
    /// <param name="linkedDirectories">
    /// The linked directories. Only their contents are moved, so the directories keep their owner and mode.
    /// </param>
    /// <exception cref="IOException">A move failed, and all earlier moves were undone.</exception>
    public void MoveAside(string dataDirectory, List<LinkedDirectory> linkedDirectories)
    {
        var destination = GetDestination(dataDirectory);
        try
        {
            foreach (var linked in linkedDirectories)
            {
                MoveEntries(linked);
            }

            UnixFileSystem.DeleteDirectoryIfExists(destination);
            // Move the data directory last. Moving the files of a linked directory is more likely to fail, because that
            // directory may be a mount point.
            Move(dataDirectory, destination);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            while (_undo.TryPop(out var undo))
            {
                undo();
            }

            throw new IOException(
                $"{e.Message}. Nothing was moved. Move or remove {dataDirectory} manually, including the targets of its links",
                e
            );
        }

        foreach (var linked in linkedDirectories)
        {
            // Point the link at the moved contents, because the next cluster may use the original directory.
            var link = Path.Combine(destination, Path.GetRelativePath(dataDirectory, linked.Link));
            // An interrupted removal may already have deleted the link.
            if (new FileInfo(link).LinkTarget is not null)
            {
                File.Delete(link);
                Directory.CreateSymbolicLink(link, GetDestination(linked.Target));
            }

            PgLog.MovedAside(log, linked.Target, GetDestination(linked.Target));
        }

        PgLog.MovedAside(log, dataDirectory, destination);
    }

    private static string GetDestination(string directory) => directory + ".failed";

    private void MoveEntries(LinkedDirectory linked)
    {
        var (destination, entries) = (GetDestination(linked.Target), linked.GetOwnEntries().ToList());
        if (entries.Count == 0)
        {
            return;
        }

        try
        {
            // If an agent was killed during this move, the destination already contains part of the data and must be
            // kept. But if an entry exists in both the source and the destination, the destination is left over from an
            // older move and is deleted.
            if (entries.Exists(entry => Path.Exists(Path.Combine(destination, entry.Name))))
            {
                UnixFileSystem.DeleteDirectoryIfExists(destination);
            }

            if (!Directory.Exists(destination))
            {
                UnixFileSystem.CreatePrivateDirectories(destination);
                _undo.Push(() => Directory.Delete(destination));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"{linked.Target} could not be moved aside to {destination} ({e.Message})", e);
        }

        foreach (var entry in entries)
        {
            Move(entry.FullName, Path.Combine(destination, entry.Name));
        }
    }

    /// <summary>Renames without copying, and therefore fails across file systems.</summary>
    private void Move(string from, string to)
    {
        try
        {
            Directory.Move(from, to);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"{from} could not be moved aside to {to} ({e.Message})", e);
        }

        _undo.Push(() => Directory.Move(to, from));
    }
}
