using System.Text;
using System.Text.Json.Nodes;
using CsCheck;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Model.Tests.Server;

public class NodeRecordFormatTests
{
    private const string Cluster = "/service/demo/";

    private static readonly Gen<WalPosition> Positions = Gen.Select(
        Gen.UInt[0, Timeline.MaxId],
        Gen.ULong[0, long.MaxValue],
        (timeline, lsn) => new WalPosition(new(timeline), new(lsn))
    );

    private static readonly Gen<string> Names = Gen.String[Gen.Char["abcxyz019-_\"\\é"], 1, 12];

    private static readonly Gen<NodeRecord> Records =
        from highest in Positions
        from acknowledged in Positions
        from flags in Gen.Bool.Array[6]
        from ids in Gen.ULong.Array[3]
        from numbers in Gen.Long[0, long.MaxValue].Array[3]
        from names in Names.Array[1, 4]
        select new NodeRecord
        {
            SystemIdentifier = $"{ids[0]}",
            CopyId = names[0],
            HighestPosition = highest,
            Acknowledged = acknowledged,
            IsUnverified = flags[0],
            HasNewerHistory = flags[1],
            WasUnreadable = flags[2],
            PredatesRecovery = flags[3],
            HasLostStandbyConfig = flags[4],
            AllowsTakeover = flags[5],
            AbandonedDcs = ids[0],
            PreviousDcs = ids[1],
            Dcs = new(ids[2], new(numbers[0])),
            Generation = numbers[1],
            StandbyConfigVersion = new(numbers[2]),
            RememberedTimeline = acknowledged.Timeline,
            Sync = new(new(names[0]), names.Length - 1, [.. names], DcsVersion.Absent),
            KnownMembers = [.. names.Select(name => new KnownMember(new(name), "http://10.0.0.2:8008/patroni"))],
            OwnSlots = [new("barman"), new("reports", names[0], names[^1])],
        };

    [Fact]
    public void ReadsWhatItWrites() => Fuzz.Check(Records, record =>
        {
            var read = Assert.IsType<NodeRecordReading.Found>(Read(NodeRecordFormat.Write(record, Cluster))).Record;
            Assert.Equal(record.KnownMembers, read.KnownMembers);
            Assert.Equal(record.OwnSlots, read.OwnSlots);
            Assert.True(record.Sync.HasSameContentAs(read.Sync));
            Assert.Equal(
                record with
                {
                    KnownMembers = read.KnownMembers,
                    OwnSlots = read.OwnSlots,
                    Sync = read.Sync,
                },
                read
            );
        });

    [Fact]
    public void OwnsSlotsOfKnownMembers_OnlyIfRecordHasNoListOfSlots()
    {
        var record = new NodeRecord { KnownMembers = [new(new("node-2"), "http://10.0.0.2:8008/patroni")] };
        var json = NodeRecordFormat.Write(record, Cluster);
        var released = json.Replace(",\"slots\":[]", "", StringComparison.Ordinal);

        Assert.Empty(Assert.IsType<NodeRecordReading.Found>(Read(json)).Record.OwnSlots);
        Assert.Equal([new("node_2")], Assert.IsType<NodeRecordReading.Found>(Read(released)).Record.OwnSlots);
    }

    /// <summary>The file has no checksum, so a digit that is replaced with another digit cannot be detected.</summary>
    [Fact]
    public void YieldsNoLaterLsn_WhenTruncatedOrOverwritten() =>
        Fuzz.Check(
            Gen.Select(Records, Gen.Byte.Where(value => !char.IsAsciiDigit((char)value)), Gen.Int[1, 3]),
            input =>
            {
                var (record, filler, length) = input;
                var intact = Encoding.UTF8.GetBytes(NodeRecordFormat.Write(record, Cluster));

                // The positions follow the system identifier, so every offset up to the flags is tried.
                for (var offset = 0; offset < intact.AsSpan().IndexOf("newer_history"u8); offset++)
                {
                    Assert.IsType<NodeRecordReading.Damaged>(Read(Encoding.UTF8.GetString(intact, 0, offset)));

                    var damaged = intact.ToArray();
                    damaged.AsSpan(offset, length).Fill(filler);
                    if (Read(Encoding.UTF8.GetString(damaged)) is NodeRecordReading.Found(var read))
                    {
                        Assert.True(read.HighestPosition.Lsn.Value <= record.HighestPosition.Lsn.Value);
                        Assert.True(read.Acknowledged.Lsn.Value <= record.Acknowledged.Lsn.Value);
                    }
                }
            }
        );

    [Theory]
    [InlineData(null, false)]
    [InlineData("1", false)]
    [InlineData("2", true)]
    [InlineData("\"2.0\"", true)]
    [InlineData("99999999999999999999999", true)]
    public void ReadsOnlyVersionOne(string? version, bool isTooNew)
    {
        var json = JsonNode.Parse(NodeRecordFormat.Write(new(), Cluster))!.AsObject();
        Assert.Equal(1, (int?)json["version"]);
        json.Remove("version");
        if (version is not null)
        {
            json["version"] = JsonNode.Parse(version);
        }

        Assert.IsType(
            isTooNew ? typeof(NodeRecordReading.TooNew) : typeof(NodeRecordReading.Found),
            Read(json.ToJsonString())
        );
    }

    [Fact]
    public void ReportsLaterVersion_EvenIfNoOtherFieldIsKnown() =>
        Assert.IsType<NodeRecordReading.TooNew>(Read("""{"version":2}"""));

    private static NodeRecordReading Read(string json) => NodeRecordFormat.Read(json, Cluster, "data.haagent-record");
}
