using HaAgent.Model.Formats;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Postgres.Configuration.Settings;

/// <summary>
/// A small state file that describes a data directory. The file is stored next to the data directory, because the
/// directory's contents belong to PostgreSQL and its tools.
/// </summary>
/// <param name="name">The suffix of the file name, for example <c>creating</c>.</param>
/// <remarks>
/// If the parent directory is not writable, the file is stored in the agent's run directory. In that case the content
/// is also stored in an extended attribute of the data directory, because a reboot empties the run directory.
/// </remarks>
internal sealed class SidecarFile(PostgresOptions options, string name)
{
    public string Location => GetPath(options, name);

    /// <summary>The places that have the content, for an operator who wants to delete it.</summary>
    public string Description => SidecarPaths.Describe(Location, options.DataDirectory, name);

    public static string GetPath(PostgresOptions options, string name) =>
        IsNextToDataDirectory(options)
            ? SidecarPaths.NextTo(options.DataDirectory, name)
            : SidecarPaths.InRunDirectory(options.RunDirectory!, options.DataDirectory, name);

    /// <exception cref="IOException">The answer is unknown.</exception>
    public bool Exists =>
        UnixFileSystem.Exists(Location) || DirectoryAttribute.Read(options.DataDirectory, name) is not null;

    /// <summary>
    /// Returns the file's content. Falls back to the extended attribute, and returns null if neither exists.
    /// </summary>
    public string? Read() =>
        UnixFileSystem.Exists(Location)
            ? File.ReadAllText(Location)
            : DirectoryAttribute.Read(options.DataDirectory, name);

    /// <summary>
    /// Checks the version of a text file. Returns null if the file is absent or its version is known.
    /// </summary>
    public NewerRecord? FindNewerVersion() => Read() is { } text ? FormatVersion.Check(text, Description) : null;

    /// <exception cref="IOException">The file cannot be written.</exception>
    public void Write(string content)
    {
        AtomicFile.Write(Location, content);
        if (!IsNextToDataDirectory(options))
        {
            DirectoryAttribute.Write(options.DataDirectory, name, content);
        }
    }

    /// <summary>Like <see cref="Write"/>, but falls back to the attribute, which may be on another disk.</summary>
    /// <exception cref="IOException">Neither can be written.</exception>
    public void WriteEvenIfFull(string content)
    {
        try
        {
            Write(content);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DirectoryAttribute.Write(options.DataDirectory, name, content);
            if (DirectoryAttribute.Read(options.DataDirectory, name) != content)
            {
                throw;
            }

            DeleteFile(); // It would take precedence.
        }
    }

    public void Remove()
    {
        DeleteFile();
        DirectoryAttribute.Remove(options.DataDirectory, name);
    }

    private void DeleteFile()
    {
        if (UnixFileSystem.Exists(Location))
        {
            File.Delete(Location);
            UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(Location)!);
        }
    }

    private static bool IsNextToDataDirectory(PostgresOptions options) =>
        options.IsParentDirectoryWritable || options.RunDirectory is null;
}
