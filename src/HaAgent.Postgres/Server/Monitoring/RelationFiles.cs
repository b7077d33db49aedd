using System.IO.Enumeration;
using HaAgent.Platform.Linux;

namespace HaAgent.Postgres.Server.Monitoring;

/// <summary>Lists the files of all databases, in all tablespaces. The methods perform blocking I/O.</summary>
internal static class RelationFiles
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
        IgnoreInaccessible = false,
    };

    /// <summary>Counts the directory entries until the limit, an error or the timeout.</summary>
    /// <remarks>A faulty tablespace must not keep the caller from reading the WAL, so another thread counts.</remarks>
    public static int Count(string dataDirectory, int limit, TimeSpan timeout)
    {
        var count = 0;
        Task.WaitAny([Task.Run(() => OptionalRead.Run(CountEntries))], timeout);
        return Volatile.Read(ref count);

        int CountEntries()
        {
            foreach (var _ in Enumerate(dataDirectory, static (ref _) => true).Take(limit))
            {
                Interlocked.Increment(ref count);
            }

            return count;
        }
    }

    /// <summary>Returns the OIDs of the databases that have an unlogged relation.</summary>
    /// <remarks>Only those have an initialization fork. PostgreSQL manual, "The Initialization Fork".</remarks>
    /// <exception cref="IOException">A directory cannot be listed.</exception>
    /// <exception cref="UnauthorizedAccessException">A directory may not be listed.</exception>
    public static HashSet<string> FindDatabasesWithUnloggedRelations(string dataDirectory) =>
        [
            .. Enumerate(dataDirectory, static (ref entry) =>
                    entry.FileName.EndsWith("_init", StringComparison.Ordinal)
                        ? Path.GetFileName(entry.Directory).ToString()
                        : null
                )
                .OfType<string>(),
        ];

    private static IEnumerable<T> Enumerate<T>(string dataDirectory, FileSystemEnumerable<T>.FindTransform transform) =>
        Roots.SelectMany(root => new FileSystemEnumerable<T>(Path.Join(dataDirectory, root), transform, Options));
}
