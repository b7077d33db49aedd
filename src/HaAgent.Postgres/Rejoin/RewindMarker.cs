namespace HaAgent.Postgres.Rejoin;

/// <summary>A file next to the data directory that says: pg_rewind has begun to change it and has not finished.</summary>
/// <remarks>
/// An unfinished rewind looks complete. Its control file is written last, so a server would start from it, with pages of two histories. The tool
/// cannot run again either, because it reads from the WAL what to copy, and the first run may have replaced that WAL (PostgreSQL documentation,
/// "pg_rewind", Warning: take a new copy).
/// </remarks>
internal sealed class RewindMarker(PostgresOptions options)
{
    private readonly NeighbourFile _file = new(options, "rewinding");

    public string Location => _file.Location;

    public bool Exists => _file.Exists;

    /// <summary>The file is empty, so it fits on a full disk. Removing the data directory needs it, and may be the way to get room.</summary>
    /// <exception cref="IOException">It cannot be written: nothing may be rewound then.</exception>
    public void Write() => _file.Write("");

    public void Remove() => _file.Remove();
}
