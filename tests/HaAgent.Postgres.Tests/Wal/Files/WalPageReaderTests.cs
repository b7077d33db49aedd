using HaAgent.Postgres.Wal.Files;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Wal.Files;

public sealed class WalPageReaderTests
{
    [Theory]
    [InlineData(8192, true)]
    [InlineData(8192 + 1, false)]
    [InlineData(8192 + 32768, false)]
    public void OpensSegment_OnlyWhenPageSizeIsPowerOfTwo(int pageSize, bool isOpened)
    {
        const int SegmentSize = 16 << 20;
        using var directory = TempDirectory.Create("wal");
        var header = new byte[WalPage.LongHeaderSize];
        BitConverter.TryWriteBytes(header.AsSpan(WalPage.AddressOffset), (ulong)SegmentSize);
        BitConverter.TryWriteBytes(header.AsSpan(WalPage.SegmentSizeOffset), SegmentSize);
        BitConverter.TryWriteBytes(header.AsSpan(WalPage.PageSizeOffset), pageSize);
        File.WriteAllBytes(Path.Combine(directory.Path, "000000010000000000000001"), header);

        Assert.Equal(isOpened, WalPageReader.FindLast(directory.Path, systemIdentifier: null) is not null);
    }
}
