using System.Numerics;
using CsCheck;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Tests.Server.Control;

/// <summary>Tests the parser of <c>pg_control</c> with generated files, both intact and damaged.</summary>
[Quick]
public sealed class PgControlFileFuzzTests
{
    private const int FileSize = 8192;

    private static readonly Gen<Content> AnyContent = Gen.Select(
        Gen.ULong,
        Gen.Int[0, (int)ControlState.InProduction],
        Gen.UInt[1, 100_000],
        Gen.ULong[1 << 24, 1UL << 62],
        Gen.UInt,
        Gen.Int,
        (identifier, state, timeline, redo, distance, seed) =>
            new Content(identifier, (ControlState)state, new(new(timeline), new(redo + distance)), new(redo), seed)
    );

    /// <summary>Half of the offsets are among the fields that the parser reads.</summary>
    private static readonly Gen<int> AnyOffset = Gen.OneOf(Gen.Int[0, 51], Gen.Int[0, 600]);

    private enum Damage
    {
        BitFlip,
        Truncation,
        ZeroedRange,

        /// <summary>A range comes from a file with a later checkpoint, as in a torn read.</summary>
        TornRange,
    }

    [Fact]
    public void ReturnsTheWrittenFields() => Fuzz.Check(AnyContent, content =>
        {
            var file = PgControlFile.TryParse(content.ToBytes(), out var problem);

            Assert.Equal("", problem);
            Assert.Equal($"{content.SystemIdentifier}", file?.SystemIdentifier);
            Assert.Equal((content.State, content.Checkpoint, content.Redo), (file!.State, file.Checkpoint, file.Redo));
            Assert.Equal(content.Seed, file.UpdatedAtUnixSeconds);
        });

    [Fact]
    public void ReturnsTheWrittenFieldsOrNothing_WhenFileIsDamaged() =>
        Fuzz.Check(Gen.Select(AnyContent, Gen.Enum<Damage>(), AnyOffset, Gen.Int[1, 128]), input =>
        {
            var (content, damage, offset, length) = input;
            var bytes = content.ToBytes();
            var intact = PgControlFile.TryParse(bytes, out _);
            switch (damage)
            {
                case Damage.BitFlip:
                    bytes[offset] ^= (byte)(1 << (length % 8));
                    break;
                case Damage.Truncation:
                    bytes = bytes[..offset];
                    break;
                case Damage.ZeroedRange:
                    bytes.AsSpan(offset, length).Clear();
                    break;
                case Damage.TornRange:
                    var checkpoint = content.Checkpoint with { Lsn = new Lsn(content.Checkpoint.Lsn.Value + 4096) };
                    var later = content with { Checkpoint = checkpoint };
                    later.ToBytes().AsSpan(offset, length).CopyTo(bytes.AsSpan(offset));
                    break;
            }

            var file = PgControlFile.TryParse(bytes, out var problem);

            Assert.Equal(problem == "" ? intact : null, file);
        });

    /// <param name="Seed">The time of the file. It also chooses the version, the size and the other fields.</param>
    private sealed record Content(
        ulong SystemIdentifier,
        ControlState State,
        WalPosition Checkpoint,
        Lsn Redo,
        int Seed
    )
    {
        /// <summary>Returns <c>ControlFileData</c> of <c>catalog/pg_control.h</c>, padded with zeros.</summary>
        public byte[] ToBytes()
        {
            var random = new Random(Seed);
            var checksumOffset = 4 * random.Next(50, 128);
            var bytes = new byte[FileSize];
            random.NextBytes(bytes.AsSpan(0, checksumOffset));
            BitConverter.TryWriteBytes(bytes, SystemIdentifier);
            BitConverter.TryWriteBytes(bytes.AsSpan(8), random.Next(1300, 2500));
            BitConverter.TryWriteBytes(bytes.AsSpan(16), (int)State);
            BitConverter.TryWriteBytes(bytes.AsSpan(24), (long)Seed);
            BitConverter.TryWriteBytes(bytes.AsSpan(32), Checkpoint.Lsn.Value);
            BitConverter.TryWriteBytes(bytes.AsSpan(40), Redo.Value);
            BitConverter.TryWriteBytes(bytes.AsSpan(48), Checkpoint.Timeline.Value);
            var crc = bytes.Take(checksumOffset).Aggregate(uint.MaxValue, BitOperations.Crc32C);
            BitConverter.TryWriteBytes(bytes.AsSpan(checksumOffset), ~crc);
            return bytes;
        }
    }
}
