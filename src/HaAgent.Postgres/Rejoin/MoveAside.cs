using HaAgent.Postgres.Config;
using Microsoft.Extensions.Logging;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Moves a data directory, and its parts in other folders, to folders beside them that end in <c>.failed</c>. It moves everything or nothing.
/// </summary>
internal sealed class MoveAside(ILogger log)
{
    private readonly Stack<Action> _undo = new();

    /// <param name="linkedFolders">Of the data directory. They stay, with their owner and mode, and only what is in them is moved.</param>
    /// <exception cref="IOException">Something could not be moved. Everything is where it was.</exception>
    public void Run(string dataDirectory, List<LinkedFolder> linkedFolders)
    {
        var target = TargetOf(dataDirectory);
        try
        {
            foreach (var linked in linkedFolders)
            {
                MoveEntries(linked);
            }

            Clear(target);
            Move(dataDirectory, target); // last, because a folder elsewhere may be a volume of its own, and nothing can be moved out of that
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            while (_undo.TryPop(out var undo))
            {
                undo();
            }

            throw new IOException(
                $"{e.Message}. Everything was left where it is: move or remove {dataDirectory} by hand, with what its links point to",
                e
            );
        }

        foreach (var linked in linkedFolders)
        {
            // The next cluster may use the same folder, so the old data must not point there any more.
            var link = Path.Combine(target, Path.GetRelativePath(dataDirectory, linked.Link));
            if (new FileInfo(link).LinkTarget is not null) // it is missing if an earlier removal got that far
            {
                File.Delete(link);
                Directory.CreateSymbolicLink(link, TargetOf(linked.Folder));
            }

            PgLog.MovedAside(log, linked.Folder, TargetOf(linked.Folder));
        }

        PgLog.MovedAside(log, dataDirectory, target);
    }

    private static string TargetOf(string directory) => directory + ".failed";

    private static void Clear(string target)
    {
        if (Directory.Exists(target))
        {
            Directory.Delete(target, recursive: true);
        }
    }

    private void MoveEntries(LinkedFolder linked)
    {
        var (target, entries) = (TargetOf(linked.Folder), linked.OwnEntries().ToList());
        if (entries.Count == 0)
        {
            return;
        }

        try
        {
            // An agent that was killed in the middle has already moved some folders, which belong to the rest. Older ones have the same names.
            if (entries.Exists(entry => Path.Exists(Path.Combine(target, entry.Name))))
            {
                Clear(target);
            }

            if (!Directory.Exists(target))
            {
                UnixFile.CreateFolders(target);
                _undo.Push(() => Directory.Delete(target));
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new IOException($"{linked.Folder} could not be moved aside to {target} ({e.Message})", e);
        }

        foreach (var entry in entries)
        {
            Move(entry.FullName, Path.Combine(target, entry.Name));
        }
    }

    /// <summary>Never copies: between two volumes it fails.</summary>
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
