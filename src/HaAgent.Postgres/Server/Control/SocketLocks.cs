using System.Globalization;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Configuration.Settings;
using HaAgent.Postgres.Server.Processes;

namespace HaAgent.Postgres.Server.Control;

/// <summary>Removes stale Unix socket lock files (<c>.s.PGSQL.PORT.lock</c>).</summary>
/// <remarks>
/// A server refuses to start if the PID in its lock file belongs to any running process, even an unrelated one. Stale
/// lock files have two sources: base backups and <c>pg_rewind</c> copy the leader's lock file, and a killed server
/// leaves its own behind.
/// </remarks>
internal static class SocketLocks
{
    private const string Suffix = ".lock";
    private const string DefaultDirectories = "/var/run/postgresql, /tmp";

    /// <summary>Removes all socket and lock files from a data directory in which no server is running.</summary>
    public static void RemoveFromDataDirectory(string dataDirectory)
    {
        foreach (var file in Directory.EnumerateFiles(dataDirectory, SocketDirectories.FilePrefix + "*"))
        {
            File.Delete(file);
        }
    }

    /// <summary>
    /// Removes stale lock files before a server starts, and creates any socket directory inside the data directory,
    /// because the operator cannot create it in advance. Does nothing if a server is already running.
    /// </summary>
    /// <param name="socketDirectories">The value of <c>unix_socket_directories</c>, or null if it is not set.</param>
    public static void PrepareForStart(string? socketDirectories, int port, PostgresOptions options)
    {
        var realPath = UnixFileSystem.GetRealPath(options.DataDirectory) ?? options.DataDirectory;
        if (
            PostmasterPidFile.TryRead(realPath) is { } running
            && ProcScan.IsServerProcess(running.Pid, [options.DataDirectory, realPath])
        )
        {
            return; // An operator has just started a server manually, and the files belong to that server.
        }

        RemoveFromDataDirectory(realPath);
        foreach (var directory in SocketDirectories.Resolve(socketDirectories ?? DefaultDirectories, realPath))
        {
            // A symbolic link in the data directory may lead to a directory with the sockets of other servers.
            var target = UnixFileSystem.GetRealPath(directory) ?? directory;
            if (UnixFileSystem.IsWithin(target, realPath) || UnixFileSystem.IsWithin(target, options.DataDirectory))
            {
                UnixFileSystem.CreatePrivateDirectories(directory);
                RemoveFromDataDirectory(directory);
                continue;
            }

            var path = SocketDirectories.GetSocketPath(directory, port) + Suffix;
            if (UnixFileSystem.IsReadable(path) && IsStale(path, [options.DataDirectory, realPath]))
            {
                File.Delete(path);
            }
        }
    }

    /// <summary>
    /// Returns whether a lock file is stale. The file's first line is the postmaster's PID, and its second line is the
    /// data directory.
    /// </summary>
    /// <param name="dataDirectoryPaths">The paths of the local data directory, in which no server is running.</param>
    private static bool IsStale(string path, string[] dataDirectoryPaths)
    {
        var lines = File.ReadAllLines(path);
        if (
            lines.Length < 2
            || !int.TryParse(lines[0], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var signedPid)
            || signedPid == int.MinValue
        )
        {
            // A power failure can leave the file incomplete. It is stale unless the kernel lists the socket as open.
            var socketName = Path.GetFileNameWithoutExtension(path);
            var openSockets = ProcFs.ReadList(Environment.ProcessId, "net/unix", '\n');
            return !Array.Exists(openSockets, socket => socket.EndsWith(socketName, StringComparison.Ordinal));
        }

        // A running server in another mount namespace may use the same path for its own data directory. That server's
        // lock file is not stale, although it names the local path.
        var pid = Math.Abs(signedPid);
        if (ProcFs.IsHidden(pid))
        {
            return dataDirectoryPaths.Contains(lines[1]);
        }

        var isForeignServer =
            dataDirectoryPaths.Contains(ProcScan.GetWorkingDirectory(pid))
            && !ProcScan.IsServerProcess(pid, dataDirectoryPaths);
        return !ProcScan.IsPostgres(pid) || (dataDirectoryPaths.Contains(lines[1]) && !isForeignServer);
    }
}
