using System.Numerics;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Tests.Server.Control;

public class PgControlFileTests
{
    [Theory]
    [InlineData(0x1000028, true)]
    [InlineData(0x2000028, false)] // A redo pointer never follows its checkpoint.
    public void AcceptsFutureVersion_OnlyWhenFieldsArePlausible(ulong redo, bool isAccepted) =>
        Assert.Equal(isAccepted, Parse(version: 9900, checkpoint: 0x1000060, redo) is not null);

    [Fact]
    public void ReportsRedoPointer_WhenPgBackRestHasInvalidatedCheckpoint() =>
        Assert.Equal(0x1000028UL, Parse(version: 1300, checkpoint: 0xDEAD, redo: 0x1000028)?.Checkpoint.Lsn.Value);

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

    private static PgControlFile? Parse(uint version, ulong checkpoint, ulong redo)
    {
        const int ChecksumOffset = 320;
        var bytes = new byte[8192];
        BitConverter.TryWriteBytes(bytes.AsSpan(8), version);
        BitConverter.TryWriteBytes(bytes.AsSpan(32), checkpoint);
        BitConverter.TryWriteBytes(bytes.AsSpan(40), redo);
        BitConverter.TryWriteBytes(bytes.AsSpan(48), 1u);
        var crc = bytes.Take(ChecksumOffset).Aggregate(uint.MaxValue, BitOperations.Crc32C);
        BitConverter.TryWriteBytes(bytes.AsSpan(ChecksumOffset), ~crc);
        return PgControlFile.TryParse(bytes, out _);
    }
}
