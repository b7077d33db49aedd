using System.Globalization;
using HaAgent.Platform.Linux;

namespace HaAgent.Testing.Postgres;

/// <summary>Removes the System V shared memory segments of PostgreSQL servers that were killed.</summary>
/// <remarks>
/// A killed server's segment is normally removed by the next start in the same data directory. Tests delete their data
/// directories, so the segments would accumulate until no server can start on the machine.
/// </remarks>
internal static class LeakedSharedMemory
{
    private const string Segments = "/proc/sysvipc/shm";

    /// <summary>PostgreSQL keeps only a header of this size in System V shared memory.</summary>
    private const string HeaderBytes = "56";

    /// <summary>Removes each PostgreSQL segment whose creator has exited and to which no process is attached.</summary>
    public static void Remove()
    {
        foreach (var line in File.Exists(Segments) ? File.ReadAllLines(Segments) : [])
        {
            // The columns are key, shmid, perms, size, cpid, lpid and nattch.
            var columns = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (columns is [_, var id, _, HeaderBytes, var pid, _, "0", ..] && !Directory.Exists($"/proc/{pid}"))
            {
                // The call fails harmlessly for a segment of another user.
                _ = Libc.shmctl(int.Parse(id, CultureInfo.InvariantCulture), Libc.IPC_RMID, out _);
            }
        }
    }
}
