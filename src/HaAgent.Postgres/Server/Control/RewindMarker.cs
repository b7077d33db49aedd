using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Server.Control;

/// <summary>
/// A file next to the data directory that indicates an unfinished rewind or an unfinished removal of that directory.
/// </summary>
/// <remarks>
/// An interrupted rewind leaves a directory that looks complete. <c>pg_rewind</c> updates the control file last, so a
/// server would start from the old control file, with a mix of local pages and the leader's pages. The rewind cannot be
/// repeated either: <c>pg_rewind</c> reads the local WAL to decide what to copy, and the first run may have replaced
/// that WAL. See the warning in the PostgreSQL manual under "pg_rewind".
/// </remarks>
internal sealed class RewindMarker(PostgresOptions options)
{
    private readonly SidecarFile _file = new(options, "rewinding");

    public string Location => _file.Location;

    public bool Exists => _file.Exists;

    /// <summary>
    /// Writes the marker. The marker is an empty file, so that it can be written on a full disk, where removing the
    /// data directory may be the only way to free space.
    /// </summary>
    /// <exception cref="IOException">The marker cannot be written. The rewind or removal must not start.</exception>
    public void Write()
    {
        // A full XFS cannot even create an empty file, and the rewind that has filled it leaves its marker.
        if (!Exists)
        {
            _file.Write("");
        }
    }

    public void Remove() => _file.Remove();
}
