namespace HaAgent.Postgres.Rejoin;

/// <summary>A file next to the data directory that marks the directory as being created by the agent.</summary>
/// <remarks>
/// The marker is written first and removed last. Only its presence allows the agent to delete the directory's contents
/// after a crash during creation (S5 in docs/invariants.md). It is outside the directory because pg_basebackup requires
/// an empty target.
/// <para>
/// The first line names the creation method. Further lines list the tablespace directories that were empty before, or
/// record that the server has accepted connections, in which case the directory is moved aside instead of deleted.
/// </para>
/// </remarks>
internal sealed class CreationMarker(PostgresOptions options)
{
    private const string Served = "served";

    /// <summary>In characters. The marker may be stored in an extended attribute, whose size is limited.</summary>
    private const int Longest = 3000;

    private readonly NeighbourFile _file = new(options, "creating");

    public bool Exists => _file.Exists;

    public bool HasServed => Lines.Contains(Served);

    /// <summary>
    /// The tablespace directories that were empty or missing before, so that their contents come from this creation.
    /// </summary>
    public IEnumerable<string> Tablespaces => Lines.Where(Path.IsPathRooted);

    private IEnumerable<string> Lines => (_file.Read() ?? "").Split('\n').Skip(1);

    /// <summary>Writes the marker.</summary>
    /// <param name="tablespaces">The tablespace directories to record.</param>
    /// <exception cref="IOException">The marker cannot be written. The creation must not start.</exception>
    public void Write(string method, params IEnumerable<string> tablespaces)
    {
        var text = method + "\n";
        foreach (var folder in tablespaces.Where(folder => !folder.Contains('\n', StringComparison.Ordinal)))
        {
            text += text.Length + folder.Length < Longest ? folder + "\n" : "";
        }

        _file.Write(text);
    }

    public void NoteServed()
    {
        if (_file.Read() is { } text && !HasServed)
        {
            _file.Write(text.Split('\n')[0] + "\n" + Served + "\n");
        }
    }

    public void Remove() => _file.Remove();
}
