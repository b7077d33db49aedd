using System.Collections.Immutable;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Server.Control;

/// <summary>
/// Lists, writes and removes slots in <c>pg_replslot</c>, where each slot is a directory with one state file. The
/// server must be stopped for a change.
/// </summary>
/// <remarks>
/// Changes go through directories that end in <c>.tmp</c>, which PostgreSQL removes at startup. An interrupted change
/// may lose the slot, but never leaves a partial one. A state file can be copied from another server of the same major
/// version. It must be copied unchanged, because PostgreSQL verifies its checksum.
/// </remarks>
internal sealed class SlotFiles(string dataDirectory)
{
    private const string TemporarySuffix = ".tmp";
    private const string StateFileName = "state";

    /// <summary>
    /// The offset of the database OID in the state file, after the magic number, checksum, version, length and 64-byte
    /// name. The OID is zero for a physical slot.
    /// </summary>
    /// <remarks>See <c>ReplicationSlotOnDisk</c> in PostgreSQL's <c>slot.c</c>.</remarks>
    private const int DatabaseOidOffset = 16 + 64;

    /// <summary>The offset of <c>persistency</c>, which is zero unless the slot is temporary or incomplete.</summary>
    private const int PersistencyOffset = DatabaseOidOffset + sizeof(uint);

    private readonly string _slotsDirectory = Path.Combine(dataDirectory, "pg_replslot");

    /// <summary>Creates the slot, replacing any slot of the same name.</summary>
    /// <exception cref="IOException">The slot could not be written.</exception>
    public void Write(string name, byte[] content)
    {
        var slotDirectory = Path.Combine(_slotsDirectory, name);
        var staging = slotDirectory + TemporarySuffix;
        var mode = AtomicFile.GetDefaultMode(Path.Combine(slotDirectory, StateFileName), dataDirectory);
        UnixFileSystem.DeleteDirectoryIfExists(staging);
        Directory.CreateDirectory(
            staging,
            mode
                | UnixFileMode.UserExecute
                | (mode.HasFlag(UnixFileMode.GroupRead) ? UnixFileMode.GroupExecute : UnixFileMode.None)
        );
        using (var file = UnixFileSystem.CreateFile(Path.Combine(staging, StateFileName), mode))
        {
            file.Write(content);
            file.Flush(flushToDisk: true);
        }

        UnixFileSystem.FsyncDirectory(staging);
        Remove(slotDirectory);
        Directory.Move(staging, slotDirectory);
        UnixFileSystem.FsyncDirectory(_slotsDirectory);
    }

    /// <summary>Removes all logical slots. After a rewind, their LSNs may refer to the discarded history.</summary>
    /// <exception cref="IOException">A slot could not be removed.</exception>
    public void RemoveLogical()
    {
        foreach (var slotDirectory in ListDirectories().Where(slot => ReadField(slot, DatabaseOidOffset) > 0))
        {
            Remove(slotDirectory);
        }
    }

    /// <summary>Returns the names of the slots that survive a restart.</summary>
    /// <exception cref="IOException">A slot could not be read.</exception>
    public ImmutableArray<string> ListPersistent() =>
        [.. from slot in ListDirectories() where ReadField(slot, PersistencyOffset) == 0 select Path.GetFileName(slot)];

    private IEnumerable<string> ListDirectories() =>
        UnixFileSystem.Exists(_slotsDirectory)
            ? Directory.GetDirectories(_slotsDirectory).Where(slot => Path.GetExtension(slot) != TemporarySuffix)
            : [];

    /// <summary>Reads a 32-bit field of the state file; null if the file is missing or too short.</summary>
    private static uint? ReadField(string slotDirectory, int offset)
    {
        var state = Path.Combine(slotDirectory, StateFileName);
        var content = UnixFileSystem.Exists(state) ? File.ReadAllBytes(state) : [];
        return content.Length >= offset + sizeof(uint) ? BitConverter.ToUInt32(content, offset) : null;
    }

    /// <summary>
    /// Removes a slot. Its directory is renamed first, because PostgreSQL would not start with a partly deleted slot.
    /// </summary>
    private static void Remove(string slotDirectory)
    {
        if (Directory.Exists(slotDirectory))
        {
            var old = slotDirectory + ".old" + TemporarySuffix;
            UnixFileSystem.DeleteDirectoryIfExists(old);
            Directory.Move(slotDirectory, old);
            Directory.Delete(old, recursive: true);
        }
    }
}
