using System.IO.Enumeration;
using HaAgent.Model.Findings;
using HaAgent.Platform.FileSystem;
using HaAgent.Platform.Linux;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Monitoring;
using static HaAgent.Model.Findings.Quantities;

namespace HaAgent.Features.Health.Server;

/// <summary>Checks the file systems of the local server, which need not be running. Calls must not overlap.</summary>
public sealed class DiskChecks
{
    private const long Gibibyte = 1 << 30;
    private const long ThreeWalSegments = 48 << 20;

    // Free space is low below a tenth of the volume, and critical below a twentieth. Large volumes use the limits in
    // bytes.
    private const int LowSpaceDivisor = 10;
    private const int CriticalSpaceDivisor = 20;
    private const long LowSpaceBytes = 100 * Gibibyte;
    private const long CriticalSpaceBytes = 20 * Gibibyte;

    private const int LowInodesDivisor = 20;
    private const int MinInodes = 10;
    private const int MaxNamedAreas = 3;
    private const int MaxCountedFiles = 100_000;

    private static readonly EnumerationOptions WithoutLinks = new()
    {
        RecurseSubdirectories = true,
        AttributesToSkip = FileAttributes.ReparsePoint,
    };

    private readonly ServerClient _context;

    /// <summary>Adding up the files is expensive, so it is repeated only when the used percentage changes.</summary>
    private readonly Dictionary<ulong, (long Percent, string Text)> _contentsByDevice = [];

    internal DiskChecks(ServerClient context) => _context = context;

    /// <summary>Returns the findings as they apply to a leader. May block on a disk.</summary>
    /// <param name="earlier">The findings of the last run. Those of a file system that cannot be measured stay.</param>
    public IEnumerable<Finding> Run(IEnumerable<Finding>? earlier = null)
    {
        var areas = FindAreas();
        return areas
            .DistinctBy(area => area.Device)
            .SelectMany(area =>
                Libc.statvfs(area.Path, out var disk) == 0
                    ? Judge(area.Path, disk, () => DescribeContents(area.Device, disk, areas))
                    : ReportUnmeasured(area.Path, earlier ?? [])
            )
            .Concat(KeptCopy.FindAll(_context.DataDirectory).Select(DescribeKeptCopy))
            .Concat(CheckDirectory());
    }

    private static IEnumerable<Finding> ReportUnmeasured(string path, IEnumerable<Finding> earlier)
    {
        var subject = $"the file system of {path} ";
        var gap = FindingCatalog.NotChecked.Unknown(
            $"{subject}could not be measured",
            "Look for I/O errors in the kernel's log.",
            command: null
        );
        return earlier.Where(old => old.Cause.StartsWith(subject, StringComparison.Ordinal)).Append(gap);
    }

    private IEnumerable<Finding> CheckDirectory()
    {
        if (_context.Readings.Latest.IsDirectoryReplaced)
        {
            yield return FindingCatalog.DataDirectoryReplaced.Critical(
                "postgresql.data_dir was replaced while the server was running, for example by a volume mounted over it",
                "Switch over if this member is the leader. Then reinitialize the member.",
                command: null
            );
        }
    }

    private static Finding DescribeKeptCopy(KeptCopy copy) =>
        FindingCatalog.OldDataKept.Warning(
            "the data from before a rebuild is kept",
            string.Join(", ", copy.Linked.Prepend(copy.Location)),
            "The agent deletes it when its replacement streams. Otherwise delete it when you no longer need it.",
            command: null
        );

    internal static IEnumerable<Finding> Judge(string path, StatVfsBuffer disk, Func<string> describeContents)
    {
        var subject = $"the file system of {path}";
        if ((disk.Flags & Libc.ST_RDONLY) != 0)
        {
            yield return FindingCatalog.DiskReadOnly.Critical(
                $"{subject} is mounted read-only",
                "Look for I/O errors in the kernel's log. Repair the file system, and mount it again.",
                command: null
            );
        }

        // The blocks that are reserved for root do not count. Some file systems report no size or no inodes.
        var free = disk.AvailableBlocks * disk.BlockSize;
        var total = GetUsedBytes(disk) + free;
        var isFull = total > 0 && free < ThreeWalSegments;
        var isLow = free < Math.Min(total / LowSpaceDivisor, LowSpaceBytes);
        var isCritical = free < Math.Min(total / CriticalSpaceDivisor, CriticalSpaceBytes);
        if (isFull || isLow)
        {
            yield return (isFull ? FindingCatalog.DiskFull : FindingCatalog.DiskSpace).Create(
                isFull || isCritical ? Severity.Critical : Severity.Warning,
                $"{subject} is {(isFull ? "full" : "nearly full")}",
                $"{FormatBytes(free)} of {FormatBytes(total)} are free; {describeContents()}",
                "Free or add space. Never delete files in pg_wal.",
                command: null
            );
        }

        if (disk.AvailableInodes < disk.Inodes / LowInodesDivisor)
        {
            var hasRunOut = disk.AvailableInodes < MinInodes;
            yield return (hasRunOut ? FindingCatalog.DiskFull : FindingCatalog.DiskSpace).Create(
                hasRunOut ? Severity.Critical : Severity.Warning,
                $"{subject} {(hasRunOut ? "has run" : "is running")} out of inodes",
                $"{disk.AvailableInodes} of {disk.Inodes} are free",
                "Find the directory that has very many files with du --inodes.",
                command: null
            );
        }
    }

    private static long GetUsedBytes(StatVfsBuffer disk) => (disk.Blocks - disk.FreeBlocks) * disk.BlockSize;

    private List<StorageArea> FindAreas()
    {
        var tablespaces = new DirectoryInfo(Path.Combine(_context.DataDirectory, "pg_tblspc"));
        (string Name, string Path)[] candidates =
        [
            ("other files in the data directory", UnixFileSystem.FindNearestExistingDirectory(_context.DataDirectory)),
            ("pg_wal", "pg_wal"),
            ("tables and indexes", "base"),
            ("temporary files of queries", "base/pgsql_tmp"),
            ("spill files of logical slots", "pg_replslot"),
            ("PostgreSQL's logs", Path.GetDirectoryName(_context.FindCollectorLog(anyFormat: true)) ?? "log"),
            .. (tablespaces.Exists ? tablespaces.GetDirectories() : []).Select(link => ("a tablespace", link.FullName)),
        ];
        var areas =
            from candidate in candidates
            let path = UnixFileSystem.GetRealPath(Path.Combine(_context.DataDirectory, candidate.Path))
            where path is not null
            select new StorageArea(candidate.Name, path, UnixFileSystem.GetIdentity(path).Device);
        return [.. areas.DistinctBy(area => area.Path)];
    }

    private string DescribeContents(ulong device, StatVfsBuffer disk, List<StorageArea> areas)
    {
        var percent = 100 * disk.FreeBlocks / disk.Blocks;
        if (_contentsByDevice.TryGetValue(device, out var last) && last.Percent == percent)
        {
            return last.Text;
        }

        var parts = areas
            .FindAll(area => area.Device == device)
            .ConvertAll(area => (area.Name, Bytes: Measure(area, areas)));

        // The remaining bytes belong to the areas that were too large to count, or to other programs.
        var rest = parts
            .Where(part => part.Bytes is null)
            .Select(part => part.Name)
            .Append("files outside the data directory");
        parts.Add((string.Join(" or ", rest), GetUsedBytes(disk) - parts.Sum(part => part.Bytes)));
        var largest = parts.Where(part => part.Bytes > 0).OrderByDescending(part => part.Bytes).Take(MaxNamedAreas);
        var text = string.Join(", ", largest.Select(part => $"{FormatBytes(part.Bytes ?? 0)} in {part.Name}"));
        _contentsByDevice[device] = (percent, text);
        return text;
    }

    /// <summary>Returns the size of an area without the areas within it; null if it has too many files.</summary>
    private static long? Measure(StorageArea area, List<StorageArea> areas)
    {
        var paths = areas.ConvertAll(other => other.Path);
        var files = new FileSystemEnumerable<long>(area.Path, (ref entry) => entry.Length, WithoutLinks)
        {
            ShouldRecursePredicate = (ref entry) => !paths.Contains(entry.ToFullPath()),
        };
        var sizes = files.Take(MaxCountedFiles).ToList();
        return sizes.Count < MaxCountedFiles ? sizes.Sum() : null;
    }

    private sealed record StorageArea(string Name, string Path, ulong Device);
}
