using System.Globalization;
using HaAgent.Postgres.Config;

namespace HaAgent.Postgres.Control;

/// <summary>Removes lock files of Unix sockets (<c>.s.PGSQL.PORT.lock</c>) that no server holds any more.</summary>
/// <remarks>
/// A server refuses to start while a process with the pid in the file is alive, whatever program that is. Base backups and <c>pg_rewind</c> copy
/// the leader's file with the leader's pid, and a killed server leaves its own file.
/// </remarks>
internal static class SocketLocks
{
    private const string Prefix = ".s.PGSQL.";
    private const string Suffix = ".lock";

    /// <summary>In a data directory without a server, such a file is a copy, or a killed server has left it.</summary>
    public static void ClearDataDirectory(string dataDirectory)
    {
        foreach (var file in Directory.EnumerateFiles(dataDirectory, Prefix + "*"))
        {
            File.Delete(file);
        }
    }

    /// <summary>Makes the socket directories ready for a server that is about to start.</summary>
    /// <param name="list">The value of <c>unix_socket_directories</c>; null: where it is not set.</param>
    public static void Prepare(string? list, int port, PostgresOptions options)
    {
        var real = UnixFile.Canonical(options.DataDirectory) ?? options.DataDirectory;
        if (
            PostmasterPidFile.TryRead(real) is { } running
            && ProcScan.IsMember(running.Pid, [options.DataDirectory, real])
        )
        {
            return; // somebody has just started a server by hand, and the files belong to it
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

    /// <summary>Its first line holds the postmaster's number, the second its data directory.</summary>
    /// <param name="own">Names of a data directory that has no server now.</param>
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
