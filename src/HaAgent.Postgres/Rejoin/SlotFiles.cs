using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Rejoin;

/// <summary>
/// Writes and removes replication slots in <c>pg_replslot</c>, where each slot is a directory with one state file. The
/// server must be stopped.
/// </summary>
/// <remarks>
/// At startup, PostgreSQL reads the slots and removes directories that end in <c>.tmp</c>, so an interrupted change
/// leaves nothing behind. The state file has a checksum, and its format is the same within a major version.
/// </remarks>
internal sealed class SlotFiles(string dataDirectory)
{
    private const string Unfinished = ".tmp";
    private const string State = "state";

    /// <summary>
    /// The database OID follows the magic number, checksum, version, length and the 64-byte name. It is zero for a
    /// physical slot.
    /// </summary>
    /// <remarks>See <c>ReplicationSlotOnDisk</c> in PostgreSQL's <c>slot.c</c>.</remarks>
    private const int PlaceOfDatabase = 16 + 64;

    private readonly string _folder = Path.Combine(dataDirectory, "pg_replslot");

    /// <summary>Creates the slot, replacing any slot of the same name.</summary>
    /// <exception cref="IOException">The slot could not be written.</exception>
    public void Put(string name, byte[] content)
    {
        var folder = Path.Combine(_folder, name);
        var made = folder + Unfinished;
        var mode = AtomicFile.ModeFor(Path.Combine(folder, State), dataDirectory);
        DeleteIfThere(made);
        Directory.CreateDirectory(
            made,
            mode
                | UnixFileMode.UserExecute
                | (mode.HasFlag(UnixFileMode.GroupRead) ? UnixFileMode.GroupExecute : UnixFileMode.None)
        );
        using (
            var file = new FileStream(
                Path.Combine(made, State),
                new FileStreamOptions
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    UnixCreateMode = mode,
                }
            )
        )
        {
            file.Write(content);
            file.Flush(flushToDisk: true);
        }

        UnixFile.SynchronizeDirectory(made);
        Remove(folder);
        Directory.Move(made, folder);
        UnixFile.SynchronizeDirectory(_folder);
    }

    /// <summary>Removes all logical slots. After a rewind, their LSNs may refer to the discarded history.</summary>
    /// <exception cref="IOException">A slot could not be removed.</exception>
    public void RemoveLogical()
    {
        foreach (var folder in Directory.Exists(_folder) ? Directory.GetDirectories(_folder) : [])
        {
            var state = Path.Combine(folder, State);
            if (
                File.Exists(state)
                && File.ReadAllBytes(state) is { Length: >= PlaceOfDatabase + sizeof(uint) } content
                && BitConverter.ToUInt32(content, PlaceOfDatabase) != 0
            )
            {
                Remove(folder);
            }
        }
    }

    /// <summary>
    /// Renames the directory before deleting it, because PostgreSQL would not start with a partly deleted slot.
    /// </summary>
    private static void Remove(string folder)
    {
        if (Directory.Exists(folder))
        {
            var old = folder + ".old" + Unfinished;
            DeleteIfThere(old);
            Directory.Move(folder, old);
            Directory.Delete(old, recursive: true);
        }
    }

    private static void DeleteIfThere(string path)
    {
        if (Directory.Exists(path))
        {
            Directory.Delete(path, recursive: true);
        }
    }
}
