using HaAgent.Model.Formats;
using HaAgent.Postgres.Configuration.Settings;

namespace HaAgent.Postgres.Server.Control;

/// <summary>A file next to the data directory that indicates that the agent is still creating that directory.</summary>
/// <remarks>
/// The marker is written before the creation begins and removed when the creation is complete. Without it, the agent
/// never deletes leftover files (S5 in docs/develop/invariants.md). The marker is outside the directory because
/// pg_basebackup requires an empty target.
/// <para>
/// The first line names the creation method. Further lines list the tablespace directories that were empty before the
/// creation. Once the server has accepted connections, the line <c>served</c> replaces all but the first line. If the
/// creation fails after that point, the data directory is moved aside instead of deleted, because it may hold client
/// data.
/// </para>
/// <para>Reading or changing the content of a marker of a later version throws <see cref="IOException"/>.</para>
/// </remarks>
internal sealed class CreationMarker(PostgresOptions options)
{
    private const string AcceptedConnectionsLine = "served";

    /// <summary>
    /// The maximum length of the marker in characters. The marker may be stored in an extended attribute, whose size is
    /// limited.
    /// </summary>
    private const int MaxLength = 3000;

    private readonly SidecarFile _file = new(options, "creating");

    public bool Exists => _file.Exists;

    public bool ServerHasAcceptedConnections => Lines.Contains(AcceptedConnectionsLine);

    /// <summary>Whether this process has written the marker, and has been creating the files ever since.</summary>
    public bool IsOfThisProcess { get; set; }

    /// <summary>
    /// The tablespace directories that were empty or missing before the creation began. Everything in them was
    /// therefore written by the creation.
    /// </summary>
    public IEnumerable<string> Tablespaces => Lines.Where(Path.IsPathRooted);

    private IEnumerable<string> Lines => (Read() ?? "").Split('\n').Skip(1);

    /// <summary>Writes the marker.</summary>
    /// <param name="tablespaces">
    /// The tablespace directories to record. A path is omitted if it contains a line feed or does not fit into
    /// <see cref="MaxLength"/>.
    /// </param>
    /// <exception cref="IOException">The marker cannot be written. The creation must not start.</exception>
    public void Write(string method, params IEnumerable<string> tablespaces)
    {
        RequireKnownVersion();
        var text = method + "\n";
        foreach (var directory in tablespaces.Where(directory => !directory.Contains('\n', StringComparison.Ordinal)))
        {
            text += text.Length + directory.Length < MaxLength ? directory + "\n" : "";
        }

        _file.Write(text);
        IsOfThisProcess = true;
    }

    public void RecordAcceptedConnections()
    {
        if (Read() is { } text && !ServerHasAcceptedConnections)
        {
            _file.Write(text.Split('\n')[0] + "\n" + AcceptedConnectionsLine + "\n");
        }
    }

    public void Remove()
    {
        RequireKnownVersion();
        IsOfThisProcess = false;
        _file.Remove();
    }

    /// <summary>Returns the marker if a later version has written it; otherwise null.</summary>
    public NewerRecord? FindNewerVersion() => _file.FindNewerVersion();

    private string? Read()
    {
        RequireKnownVersion();
        return _file.Read();
    }

    private void RequireKnownVersion()
    {
        if (FindNewerVersion() is { } newer)
        {
            throw new IOException(newer.Message);
        }
    }
}
