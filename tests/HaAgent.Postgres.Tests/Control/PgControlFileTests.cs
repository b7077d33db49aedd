using System.Numerics;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Tests.Control;

public class PgControlFileTests
{
    [Theory]
    [InlineData(0x1000028, true)]
    [InlineData(0x2000028, false)] // A redo pointer never follows its checkpoint.
    public void AcceptsFutureVersion_OnlyWhenFieldsArePlausible(ulong redo, bool isAccepted)
    {
        const int ChecksumOffset = 320;
        var bytes = new byte[8192];
        BitConverter.TryWriteBytes(bytes.AsSpan(8), 9900u);
        BitConverter.TryWriteBytes(bytes.AsSpan(32), 0x1000060UL);
        BitConverter.TryWriteBytes(bytes.AsSpan(40), redo);
        BitConverter.TryWriteBytes(bytes.AsSpan(48), 1u);
        var crc = bytes.Take(ChecksumOffset).Aggregate(uint.MaxValue, BitOperations.Crc32C);
        BitConverter.TryWriteBytes(bytes.AsSpan(ChecksumOffset), ~crc);

        Assert.Equal(isAccepted, PgControlFile.TryParse(bytes, out _) is not null);
    }

    [Fact]
    public void RejectsTornFileOrOldVersion()
    {
        var bytes = new byte[8192];
        Assert.Null(PgControlFile.TryParse(bytes, out var problem));
        Assert.Contains("version 0", problem, StringComparison.Ordinal);
        BitConverter.TryWriteBytes(bytes.AsSpan(8), 1300u);
        BitConverter.TryWriteBytes(bytes.AsSpan(16), 6u);
        Assert.Null(PgControlFile.TryParse(bytes, out problem));
        Assert.Contains("checksum", problem, StringComparison.Ordinal);
        Assert.Null(PgControlFile.TryParse(bytes.AsSpan(0, 100), out _));
    }
}
