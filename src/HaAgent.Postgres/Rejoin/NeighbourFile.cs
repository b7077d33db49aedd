using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Rejoin;

/// <summary>A note about a data directory, in a file beside it, because the inside belongs to PostgreSQL and its tools.</summary>
/// <remarks>
/// Beside a mount point directly below a folder of root, no file can be created. Then the file is in the run directory. A reboot empties that,
/// so the note is also stored with the data directory itself.
/// </remarks>
/// <param name="name">What it is about, e.g. <c>creating</c>.</param>
internal sealed class NeighbourFile(PostgresOptions options, string name)
{
    public string Location => Of(options, name);

    public static string Of(PostgresOptions options, string name) =>
        IsBeside(options)
            ? $"{options.DataDirectory}.haagent-{name}"
            : Path.Combine(
                options.RunDirectory!,
                $"{options.DataDirectory.Replace('/', '-').TrimStart('-')}.haagent-{name}"
            ); // tested by IsBeside

    public bool Exists => File.Exists(Location) || FolderAttribute.Read(options.DataDirectory, name) is not null;

    /// <returns>Null when there is none.</returns>
    public string? Read() =>
        File.Exists(Location) ? File.ReadAllText(Location) : FolderAttribute.Read(options.DataDirectory, name);

    /// <exception cref="IOException">It cannot be written.</exception>
    public void Write(string content)
    {
        AtomicFile.Write(Location, content);
        if (!IsBeside(options))
        {
            FolderAttribute.Write(options.DataDirectory, name, content);
        }
    }

    public void Remove()
    {
        if (File.Exists(Location))
        {
            File.Delete(Location);
            UnixFile.SynchronizeDirectory(Path.GetDirectoryName(Location)!); // a file has one
        }

        FolderAttribute.Remove(options.DataDirectory, name);
    }

    private static bool IsBeside(PostgresOptions options) => options.CanHoldNeighbours || options.RunDirectory is null;
}
