using System.Diagnostics.CodeAnalysis;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Provisioning.Directories;

/// <summary>Proof that no server uses certain data directories, and the only means to delete their files.</summary>
/// <remarks>The proof holds only at the time of <see cref="Verify"/>, so do not store it.</remarks>
internal sealed class UnusedData
{
    private UnusedData() { }

    /// <summary>Searches for a server that has its data, its WAL or a tablespace in one of the directories.</summary>
    /// <exception cref="IOException">There is such a server, or the member's own server may be running.</exception>
    public static UnusedData Verify(ServerStorage context, params string[] directories)
    {
        if (directories.Contains(context.DataDirectory) && !context.VerifyStopped())
        {
            throw new IOException($"a server is running in {context.DataDirectory}");
        }

        var others = directories.Except([context.DataDirectory]).Where(Directory.Exists).ToList();
        foreach (var server in others.Count > 0 ? ProcScan.FindDataDirectories() : [])
        {
            if (others.Find(directory => Uses(server, directory)) is { } used)
            {
                throw new IOException($"the server in {server} uses {used}; stop it first");
            }
        }

        return new();
    }

    /// <summary>Returns whether the directory is the given data directory, or the target of one of its links.</summary>
    public static bool Uses(string dataDirectory, string directory) =>
        LinkedDirectory
            .FindAll(dataDirectory)
            .Select(linked => linked.Target)
            .Append(UnixFileSystem.GetRealPath(dataDirectory))
            .Contains(UnixFileSystem.GetRealPath(directory) ?? directory);

    /// <summary>Deletes files and directory trees of the verified data, if they exist. Does not follow links.</summary>
    [SuppressMessage("Performance", "CA1822", Justification = "The instance is the caller's proof.")]
    public void Delete(params IEnumerable<string> paths)
    {
        foreach (var path in paths.ToList())
        {
            if (new DirectoryInfo(path) is { Exists: true, LinkTarget: null })
            {
                Directory.Delete(path, recursive: true);
            }
            else if (Path.Exists(path))
            {
                File.Delete(path);
            }
        }
    }
}
