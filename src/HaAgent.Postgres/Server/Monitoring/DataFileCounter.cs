using System.IO.Enumeration;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Counts the files of the databases, each of which PostgreSQL flushes before a crash recovery.</summary>
internal static class DataFileCounter
{
    private static readonly string[] Roots = ["base", "pg_tblspc"];

    /// <summary>
    /// The depth reaches the files in <c>pg_tblspc/OID/VERSION/DATABASE</c>. No attribute is tested, which would cost
    /// a system call for each file.
    /// </summary>
    private static readonly EnumerationOptions Options = new()
    {
        RecurseSubdirectories = true,
        MaxRecursionDepth = 3,
        AttributesToSkip = FileAttributes.None,
    };

    /// <summary>Returns the number of directory entries that were found until a limit, an error or the timeout.</summary>
    /// <remarks>A faulty tablespace must not keep the caller from reading the WAL, so another thread counts.</remarks>
    public static int Count(string dataDirectory, int limit, TimeSpan timeout)
    {
        var count = 0;
        var entries = Roots.SelectMany(root => new FileSystemEnumerable<bool>(
            Path.Join(dataDirectory, root),
            static (ref _) => true,
            Options
        ));
        Task.WaitAny([Task.Run(() => OptionalRead.Run(CountEntries))], timeout);
        return Volatile.Read(ref count);

        int CountEntries()
        {
            foreach (var _ in entries.Take(limit))
            {
                Interlocked.Increment(ref count);
            }

            return count;
        }
    }
}
