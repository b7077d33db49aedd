using HaAgent.Postgres.Settings;

namespace HaAgent.Postgres.Control;

/// <summary>
/// A file next to the data directory that marks a rewind, or the removal of the directory, as started but not finished.
/// </summary>
/// <remarks>
/// An interrupted rewind leaves a directory that looks complete. The control file is updated last, so a server would
/// start with pages from two histories. The rewind cannot be repeated either: <c>pg_rewind</c> reads the local WAL to
/// decide what to copy, and the first run may have replaced that WAL. See the warning in the PostgreSQL manual under
/// "pg_rewind".
/// </remarks>
internal sealed class RewindMarker(PostgresOptions options)
{
    private readonly SidecarFile _file = new(options, "rewinding");

    public string Location => _file.Location;

    public bool Exists => _file.Exists;

    /// <summary>
    /// Writes the marker. It is empty so that it fits on a full disk, where removing the data directory may be the only
    /// way to free space.
    /// </summary>
    /// <exception cref="IOException">The marker cannot be written. The rewind must not start.</exception>
    public void Write() => _file.Write("");

    public void Remove() => _file.Remove();
}
