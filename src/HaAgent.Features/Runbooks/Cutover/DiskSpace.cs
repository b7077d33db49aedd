using HaAgent.Model.Findings;
using HaAgent.Model.Operations;
using HaAgent.Platform.FileSystem;

namespace HaAgent.Features.Runbooks.Cutover;

/// <summary>Keeps an operation from filling a disk that the server may use too.</summary>
internal static class DiskSpace
{
    private const long ReservedBytes = 256 << 20;

    /// <param name="paths">The directories over which the bytes are spread. They need not exist.</param>
    /// <exception cref="StepFailedException">There is too little space.</exception>
    public static void Require(long bytes, string remedy, params string[] paths)
    {
        if (FindShortage(bytes, paths) is { } shortage)
        {
            throw new StepFailedException($"{shortage}; {remedy}");
        }
    }

    /// <summary>Like <see cref="Require"/>, but returns the problem as a clause; null if there is none.</summary>
    public static string? FindShortage(long bytes, string[] paths)
    {
        var directories = paths
            .Select(UnixFileSystem.FindNearestExistingDirectory)
            .DistinctBy(path => UnixFileSystem.GetIdentity(path).Device)
            .ToList();
        var free = directories.ConvertAll(path =>
            UnixFileSystem.IsDirectoryWritable(path) ? new DriveInfo(path).AvailableFreeSpace : 0
        );
        var needed = bytes + (bytes / 10) + ReservedBytes;
        return free.Sum() < needed || free.Min() < ReservedBytes
            ? $"the agent cannot write {Quantities.FormatBytes(needed)} to {string.Join(" and ", directories)}"
            : null;
    }
}
