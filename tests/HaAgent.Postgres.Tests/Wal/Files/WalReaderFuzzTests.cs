using CsCheck;
using HaAgent.Model.Values;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Wal.Files;

/// <summary>Tests the WAL readers with generated segments, both intact and damaged. No server is needed.</summary>
public sealed class WalReaderFuzzTests : IDisposable
{
    private const string SystemIdentifier = GeneratedWal.SystemIdentifier;

    private readonly TempDirectory _data = TempDirectory.Create("wal");

    private string WalDirectory => Path.Combine(_data.Path, "pg_wal");

    public void Dispose() => _data.Dispose();

    [Fact]
    public void PageReaderReturnsTheWrittenPages() =>
        CheckIntact(wal =>
        {
            var reader = WalPageReader.FindLast(WalDirectory, SystemIdentifier);

            Assert.Equal(wal.Timeline, reader?.Timeline);
            Assert.Equal(wal.LastPageStart, reader!.FindLastPage()?.Start);
            Assert.Null(reader.ReadPage(wal.LastPageStart + (ulong)wal.PageSize));
            Assert.Null(WalPageReader.FindLast(WalDirectory, systemIdentifier: "1"));
            var bytes = wal.GetBytes();
            foreach (var offset in wal.Pages.Take(3).Concat(wal.Pages.TakeLast(3)))
            {
                var start = wal.Start + (ulong)offset;
                Assert.Equal(bytes.AsSpan(offset, wal.PageSize), reader.ReadPage(start)!.SliceFrom(start));
            }
        });

    [Fact]
    public void PageReaderFindsNoLaterPage_WhenWalIsDamaged() => CheckDamaged(SegmentDamage.Any, wal =>
        {
            var page = WalPageReader.FindLast(WalDirectory, SystemIdentifier)?.FindLastPage();

            Assert.InRange(page?.End ?? 0, 0UL, wal.LastPageStart + (ulong)wal.PageSize);
        });

    [Fact]
    public void RecordReaderReturnsTheWrittenRecords() =>
        CheckIntact(wal =>
        {
            var reader = WalRecordReader.Open(WalDirectory, SystemIdentifier)!;

            Assert.Equal(wal.Records, ReadAll(reader, wal));
            Assert.Equal(wal.Records[^1], reader.FindLast(wal.End));
            Assert.Null(reader.FindMissingPage(wal.Records[^1].Position));

            // The backward search ends at the unused pages that follow a segment switch.
            var previous = wal.Records.SkipLast(1).LastOrDefault();
            if (previous?.IsSwitch != true)
            {
                Assert.Equal(previous, reader.FindLast(new Lsn(wal.End.Value - 1)));
            }
        });

    [Fact]
    public void RecordReaderReturnsOnlyWrittenRecords_WhenWalIsDamaged() => CheckDamaged(SegmentDamage.Any, wal =>
        {
            if (WalRecordReader.Open(WalDirectory, SystemIdentifier) is not { } reader)
            {
                return;
            }

            var found = ReadAll(reader, wal).Append(reader.FindLast(wal.End)).OfType<WalRecord>();
            Assert.All(found, record => Assert.Contains(record, wal.Records));
            var missingPage = reader.FindMissingPage(wal.Records[^1].Position) ?? Lsn.Unknown;
            Assert.InRange(missingPage.Value, 0UL, wal.LastPageStart + (ulong)wal.PageSize);
        });

    [Fact]
    public void EndReaderReturnsTheEndOfTheLastRecord() =>
        CheckIntact(wal =>
            Assert.Equal(new WalPosition(wal.Timeline, wal.End), WalEndReader.Read(_data.Path, SystemIdentifier))
        );

    [Fact]
    public void EndReaderReturnsNoLaterLsn_WhenPagesAreLost() =>
        CheckDamaged(
            SegmentDamage.Of(
                SegmentDamageKind.WrongSize,
                SegmentDamageKind.Truncation,
                SegmentDamageKind.ZeroedPage,
                SegmentDamageKind.RecycledPage,
                SegmentDamageKind.SwappedPages
            ),
            wal => Assert.InRange(WalEndReader.Read(_data.Path, SystemIdentifier).Lsn.Value, 0UL, wal.End.Value)
        );

    /// <remarks>
    /// The reader verifies no checksums, and chooses the higher LSN when in doubt, because its result must not be below
    /// a reported flush LSN. A changed header can thus extend a record to the end of the last page, or turn it into a
    /// segment switch.
    /// </remarks>
    [Fact]
    public void EndReaderStaysWithinTheLastPageOrSegment_WhenBytesAreChanged() =>
        CheckDamaged(
            SegmentDamage.Of(SegmentDamageKind.BitFlip, SegmentDamageKind.ZeroedRange, SegmentDamageKind.StaleRecord),
            wal =>
            {
                var end = WalEndReader.Read(_data.Path, SystemIdentifier).Lsn.Value;

                var endOfSegment = (wal.LastPageStart | (GeneratedWal.SegmentSize - 1)) + 1;
                Assert.True(end <= wal.LastPageStart + (ulong)wal.PageSize || end == endOfSegment, $"{new Lsn(end)}");
            }
        );

    /// <remarks>The reader compares <c>xl_prev</c> only if the previous record begins within 128 pages.</remarks>
    [Fact]
    public void EndReaderIgnoresAStaleRecord() => CheckDamaged(SegmentDamage.Of(SegmentDamageKind.StaleRecord), wal =>
        {
            var isPreviousRecordNear = wal.End.Value - wal.Records[^1].Position.Value < 127UL * (ulong)wal.PageSize;
            if (isPreviousRecordNear)
            {
                Assert.Equal(wal.End, WalEndReader.Read(_data.Path, SystemIdentifier).Lsn);
            }
        });

    private void CheckIntact(Action<GeneratedWal> property) =>
        Fuzz.Check(GeneratedWal.Any, wal => CheckFiles(wal, wal.GetBytes(), property));

    private void CheckDamaged(Gen<SegmentDamage> damage, Action<GeneratedWal> property) =>
        Fuzz.Check(Gen.Select(GeneratedWal.Any, damage), input =>
            CheckFiles(input.Item1, input.Item2.ApplyTo(input.Item1), property)
        );

    private void CheckFiles(GeneratedWal wal, byte[] bytes, Action<GeneratedWal> property)
    {
        try
        {
            wal.WriteSegments(WalDirectory, bytes);
            property(wal);
        }
        finally
        {
            Directory.Delete(WalDirectory, recursive: true);
        }
    }

    private static List<WalRecord> ReadAll(WalRecordReader reader, GeneratedWal wal)
    {
        List<WalRecord> records = [];
        for (var record = reader.FindFirst(new Lsn(wal.Start)); record is not null; record = reader.ReadNext(record))
        {
            records.Add(record);
        }

        return records;
    }
}
