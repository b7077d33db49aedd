using System.Globalization;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Control;

/// <summary>Removes stale Unix socket lock files (<c>.s.PGSQL.PORT.lock</c>).</summary>
/// <remarks>
/// A server refuses to start while any process has the PID in the lock file. Base backups and <c>pg_rewind</c> copy the
/// leader's lock file, and a killed server leaves its own behind.
/// </remarks>
internal static class SocketLocks
{
    private const string Prefix = ".s.PGSQL.";
    private const string Suffix = ".lock";

    /// <summary>Removes all socket and lock files from a data directory in which no server is running.</summary>
    public static void ClearDataDirectory(string dataDirectory)
    {
        foreach (var file in Directory.EnumerateFiles(dataDirectory, Prefix + "*"))
        {
            File.Delete(file);
        }
    }

    /// <summary>Prepares the socket directories for a server that is about to start.</summary>
    /// <param name="list">The value of <c>unix_socket_directories</c>, or null if it is not set.</param>
    public static void Prepare(string? list, int port, PostgresOptions options)
    {
        var real = UnixFile.Canonical(options.DataDirectory) ?? options.DataDirectory;
        if (
            PostmasterPidFile.TryRead(real) is { } running
            && ProcScan.IsMember(running.Pid, [options.DataDirectory, real])
        )
        {
            return; // A server was just started manually, and the files belong to it.
        }

        ClearDataDirectory(real);
        foreach (var item in list is null ? ["/var/run/postgresql", "/tmp"] : SocketDirectories.Split(list))
        {
            var directory = Path.GetFullPath(item, real);
            if (item == options.SocketsBeside)
            {
                UnixFile.CreateFolders(directory);
            }

            var path = Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{port}{Suffix}"));
            if (
                !item.StartsWith('@')
                && UnixFile.IsReadable(path)
                && IsStale(File.ReadAllLines(path), [options.DataDirectory, real])
            )
            {
                File.Delete(path);
            }
        }
    }

    /// <summary>
    /// Checks a lock file. Its first line is the postmaster's PID, and its second line is the data directory.
    /// </summary>
    /// <param name="own">The paths of the local data directory, in which no server is running.</param>
    private static bool IsStale(string[] lines, string[] own)
    {
        if (
            lines.Length < 2
            || !int.TryParse(lines[0], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var signed)
        )
        {
            return false;
        }

        // A running server in another mount namespace may have the same path for its own data directory.
        var pid = Math.Abs(signed);
        var isForeignServer = own.Contains(ProcScan.WorkingDirectory(pid)) && !ProcScan.IsMember(pid, own);
        return !ProcScan.IsPostgres(pid) || (own.Contains(lines[1]) && !isForeignServer);
    }
}
