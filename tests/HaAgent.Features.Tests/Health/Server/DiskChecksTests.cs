using HaAgent.Features.Health.Server;
using HaAgent.Platform.Linux;

namespace HaAgent.Features.Tests.Health.Server;

public sealed class DiskChecksTests
{
    [Theory]
    [InlineData(10_000, 1_000, 50, 0, "")]
    [InlineData(10_000_000, 200_000, 50, 0, "")]
    [InlineData(0, 0, 50, 0, "")]
    [InlineData(10_000, 999, 50, 0, "Warning disk_space")]
    [InlineData(10_000, 499, 50, 0, "Critical disk_space")]
    [InlineData(100, 47, 50, 0, "Critical disk_full")]
    [InlineData(100, 100, 49, 0, "Warning disk_space")]
    [InlineData(100, 100, 0, 0, "Critical disk_full")]
    [InlineData(100, 100, 50, Libc.ST_RDONLY, "Critical disk_read_only")]
    public void AppliesTheThresholds(long megabytes, long free, long freeInodes, long flags, string expected)
    {
        var disk = new StatVfsBuffer
        {
            BlockSize = 1 << 20,
            Blocks = megabytes,
            FreeBlocks = free,
            AvailableBlocks = free,
            Inodes = 1000,
            AvailableInodes = freeInodes,
            Flags = flags,
        };

        var findings = DiskChecks.Judge("/data", disk, () => "");

        Assert.Equal(expected, string.Join(", ", findings.Select(finding => $"{finding.Severity} {finding.Id}")));
    }
}
