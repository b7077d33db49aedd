using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Rejoin;

/// <summary>Replication slots as PostgreSQL keeps them: one file in a folder of its own each. No server may run.</summary>
/// <remarks>
/// PostgreSQL reads the files when it starts, and removes folders that end with <c>.tmp</c>: so nothing is left of a change that was broken off. A file has a
/// checksum, and is of the same form on all servers of one major version.
/// </remarks>
internal sealed class SlotFiles(string dataDirectory)
{
    private const string Unfinished = ".tmp";
    private const string State = "state";

    /// <summary>Behind magic number, checksum, version, length and the name (64 bytes) comes the database, which a physical slot has not.</summary>
    /// <remarks><c>ReplicationSlotOnDisk</c> in PostgreSQL's <c>slot.c</c>.</remarks>
    private const int PlaceOfDatabase = 16 + 64;

    private readonly string _folder = Path.Combine(dataDirectory, "pg_replslot");

    /// <summary>Puts a slot in place of what has its name.</summary>
    /// <exception cref="IOException">It could not be written.</exception>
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

    /// <summary>After a rewind: their positions may be of the history that this server has left.</summary>
    /// <exception cref="IOException">One could not be removed.</exception>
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

    /// <summary>PostgreSQL would not start with a folder that is half empty: so it gets another name first.</summary>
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

    private static void DeleteIfThere(string folder)
    {
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
