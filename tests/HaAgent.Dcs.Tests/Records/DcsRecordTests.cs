using System.Text.Json.Nodes;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Records;

/// <summary>Tests the records other than member keys, in the formats of all Patroni versions.</summary>
public sealed class DcsRecordTests
{
    [Theory]
    [InlineData("""{"leader":"n1","member":"n0","scheduled_at":"2026-11-21T00:14:25+00:00"}""", "n1", "n0", true)]
    [InlineData("""{"member":"n2"}""", "", "n2", true)]
    [InlineData("{}", "", "", false)]
    [InlineData("""{"scheduled_at":"2026-11-21T00:14:25+00:00"}""", "", "", false)]
    [InlineData(" n0 : n1 ", "n0", "n1", true)]
    [InlineData("[1:2]", "", "", false)]
    [InlineData("""{"leader":null,"member":""}""", "", "", false)]
    public void ReadsLeaderAndCandidateOfFailoverRequest(string value, string leader, string candidate, bool present)
    {
        var request = Parse(("failover", value)).Failover;
        Assert.Equal((leader, candidate, present), (request.Leader.Value, request.Candidate.Value, request.IsPresent));
        Assert.Equal(new DcsVersion(7), request.Version);
    }

    [Theory]
    [InlineData("""{"leader":"n1","quorum":1,"sync_standby":"n0, n2,"}""", "n1", 1, "n0 n2")]
    [InlineData("""{"leader":"n1","sync_standby":"n0"}""", "n1", 0, "n0")]
    [InlineData("""{"leader":"n1","quorum":null,"sync_standby":null}""", "n1", 0, "")]
    [InlineData("""{"leader":"","quorum":2,"sync_standby":"n0"}""", "", 0, "")]
    [InlineData("nonsense", "n/a (unreadable)", 0, "")]
    public void ReadsSyncLeaderQuorumAndStandbys(string value, string leader, int quorum, string voters)
    {
        var sync = Parse(("sync", value)).Sync;
        Assert.Equal((leader, quorum, voters), (sync.Leader.Value, sync.Quorum, string.Join(' ', sync.Voters)));
    }

    [Theory]
    [InlineData(1, "n2 N1 n0", """{"leader":"n1","quorum":1,"sync_standby":"n0,n2"}""")]
    [InlineData(0, "", """{"leader":"n1","quorum":0,"sync_standby":null}""")]
    public void WritesSyncInPatroniFormat(int quorum, string standbys, string expected) =>
        Assert.Equal(
            expected,
            SyncRecord.Write(new("n1"), quorum, standbys.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        );

    [Fact]
    public void ReadsHistoryEntries_WithThreeToFiveElements()
    {
        var lines = Parse(
            ("history", """[[1,"25623960","reason"],[2,25624344,"r","2026-11-21T00:11:46+00:00"],[3,1,"r","t","n1"]]""")
        ).History!.Value;
        Assert.Equal(new HistoryLine(new(1), new(25623960), "reason", null, null), lines[0]);
        Assert.Equal("2026-11-21T00:11:46+00:00", lines[1].Timestamp);
        Assert.Equal("n1", lines[2].NewLeader);
    }

    [Theory]
    [InlineData(null, 0)]
    [InlineData("[]", 1)]
    [InlineData("""[[4,1,"r"]]""", 5)]
    [InlineData("garbage", 0)]
    public void DerivesClusterTimelineFromHistory(string? value, int timeline) =>
        Assert.Equal(
            new Timeline((uint)timeline),
            (value is null ? Parse() : Parse(("history", value))).HistoryTimeline
        );

    [Theory]
    [InlineData("""{"highest":6,"current":6,"parent":4,"from":1}""", 6)]
    // A Patroni leader branched from the same parent timeline.
    [InlineData("""{"highest":6,"current":6,"parent":4,"from":2}""", 5)]
    // A Patroni leader has written the history since.
    [InlineData("""{"highest":6,"current":3,"parent":2,"from":1}""", 5)]
    [InlineData("""{"highest":6,"current":0,"parent":0}""", 5)] // Timeline 6 was reserved, but never started.
    [InlineData("garbage", 5)]
    public void PrefersTimelinesKey_WhenItMatchesHistory(string value, int timeline) =>
        Assert.Equal(
            new Timeline((uint)timeline),
            Parse(("history", """[[4,1,"r"]]"""), ("haagent/timelines", value)).HistoryTimeline
        );

    [Theory]
    [InlineData("""{"optime":67108960,"slots":{"n1":67108960,"x":"bad"},"retain_slots":["n0","n1"]}""", 67108960, 2, 2)]
    [InlineData("""{"optime":1,"slots":"{\"n1\":5}","retain_slots":"[\"n0\"]"}""", 1, 1, 1)]
    [InlineData("""{"optime":"2"}""", 2, 0, 0)]
    [InlineData("3", 3, 0, 0)]
    [InlineData("""{"optime":4,"slots":[],"retain_slots":{}}""", 4, 0, 0)]
    [InlineData("rubbish", 0, 0, 0)]
    public void ReadsStatusAsObjectOrBareLsn(string value, long optime, int slots, int retained)
    {
        var status = Parse(("status", value)).Status;
        Assert.Equal(
            ((ulong)optime, slots, retained),
            (status.Optime.Value, status.Slots.Count, status.RetainSlots.Length)
        );
        Assert.Equal(value, status.Raw);
    }

    [Fact]
    public void IgnoresConfig_WhenItIsNotAnObject()
    {
        Assert.Null(Parse(("config", "garbage")).Config);
        Assert.Null(Parse(("config", "[]")).Config);
        Assert.Equal("""{"ttl": 30}""", Parse(("config", """{"ttl": 30}""")).Config!.Json);
    }

    [Fact]
    public void ReadsLeaderAsPlainText()
    {
        Assert.Equal(new NodeName("n0"), Parse(("leader", "n0")).LeaderName);
        Assert.True(Parse(("leader", "")).IsUnlocked);
        Assert.Equal(new NodeName("n0"), Parse(("leader", "n0")).LeaderMember!.Name);
    }

    [Fact]
    public void IgnoresUnknownKeys()
    {
        var state = Parse(
            ("members/a/b", "{}"),
            ("members/", "{}"),
            ("future", "x"),
            ("failsafe", "[]"),
            ("members/b", "{}"),
            ("members/B", "{}")
        );
        Assert.Equal(["B", "b"], state.Members.Select(member => member.Name.Value));
        Assert.Null(state.Failsafe);
    }

    [Fact]
    public void UsesLastValue_WhenFieldIsRepeated() =>
        Assert.Equal("n2", Parse(("failover", """{"member":"n1","member":"n2"}""")).Failover.Candidate.Value);

    [Fact]
    public void WritesFailoverRequestInPatroniFormat()
    {
        var at = new DateTimeOffset(2026, 11, 21, 0, 14, 25, TimeSpan.Zero);
        Assert.Equal(
            """{"leader":"n1","member":"n0","scheduled_at":"2026-11-21T00:14:25+00:00"}""",
            FailoverRecord.Write(new("n1"), new("n0"), at)
        );
        Assert.Equal("""{"member":"n2"}""", FailoverRecord.Write(NodeName.None, new("n2"), null));
        Assert.Equal(
            "2026-11-21T00:14:25.000120+02:00",
            IsoTime.Format(new DateTimeOffset(2026, 11, 21, 0, 14, 25, TimeSpan.FromHours(2)).AddMicroseconds(120))
        );
    }

    [Fact]
    public void WritesStatusInPatroniFormat()
    {
        Assert.Equal(
            """{"optime":67108960,"slots":{"n1":67108960,"n0":67108961},"retain_slots":["n0","n1"]}""",
            StatusRecord.Write(new(67108960), [new("n1", new(67108960)), new("n0", new(67108961))], ["n1", "n0"])
        );
        Assert.Equal("""{"optime":1}""", StatusRecord.Write(new(1), [], []));
        Assert.Equal(
            """{"optime":9,"slots":{"z":1,"a":2},"retain_slots":["n0"]}""",
            StatusRecord.WithOptime("""{"optime":1,"slots":{"z":1,"a":2},"retain_slots":["n0"]}""", new(9))
        );
        Assert.Equal("""{"optime":9}""", StatusRecord.WithOptime("rubbish", new(9)));
    }

    [Fact]
    public void WritesHistoryAndFailsafeInPatroniFormat()
    {
        const string History =
            """[[1,67109256,"no recovery target specified","2026-11-21T00:11:46.291837+00:00","n1"],[2,67110808,"x"]]""";
        Assert.Equal(History, HistoryRecord.Write(Parse(("history", History)).History!.Value));
        Assert.Equal(
            """{"n0":"http://10.0.0.1:8008/patroni"}""",
            FailsafeRecord.Write([new("n0", "http://10.0.0.1:8008/patroni")])
        );
    }

    [Fact]
    public void EscapesJsonLikePython()
    {
        var node = JsonNode.Parse("""{"a":"é/\"\\\u0001\u007f😀\n","b":[1.50,true,null,{}],"c":[]}""");
        Assert.Equal(
            "{\"a\":\"\\u00e9/\\\"\\\\\\u0001\\u007f\\ud83d\\ude00\\n\",\"b\":[1.50,true,null,{}],\"c\":[]}",
            JsonText.Compact(node)
        );
        Assert.Equal("""{"a": 1, "b": [1, 2]}""", JsonText.Spaced(JsonNode.Parse("""{"a":1,"b":[1,2]}""")));
    }

    [Theory]
    [InlineData("members/n0", """{"x":[ITEMS]}""", "1", 10_000)]
    [InlineData("status", """{"retain_slots":[ITEMS]}""", "\"a\"", 10_000)]
    [InlineData("sync", """{"leader":"n0","sync_standby":"ITEMS"}""", "a", 10_000)]
    [InlineData("failover", """{"member":"n0","x":[ITEMS]}""", "1", 10_000)]
    [InlineData("haagent/state", """{"x":[ITEMS]}""", "1", 10_000)]
    [InlineData("history", "[ITEMS]", """[1,1,""]""", 100_000)]
    public void ReportsOversizedValueAsUnreadable(string key, string template, string item, int limit)
    {
        var value = template.Replace(
            "ITEMS",
            string.Join(',', Enumerable.Repeat(item, limit)),
            StringComparison.Ordinal
        );

        var record = Assert.Single(Parse((key, value)).Unreadable);

        Assert.Equal(key, record.Key);
        Assert.Matches($"^the value has [0-9,]+ values, and the limit is {limit / 1000},000$", record.Problem);
    }

    [Fact]
    public void ReadsTheLongestHistoryThatALeaderWrites()
    {
        var line = new HistoryLine(
            new(9999),
            new(long.MaxValue),
            "no recovery target specified",
            new('t', 32),
            new('n', 63)
        );
        var history = HistoryRecord.Write(Enumerable.Repeat(line, HistoryRecord.MaxLines));
        Assert.Equal(HistoryRecord.MaxLines, Parse(("history", history)).History?.Length);
    }

    private static ClusterState Parse(params (string Key, string Value)[] keys) =>
        ClusterStateParser.Parse(keys.Select(key => new StoredKey(key.Key, key.Value, 7, 5, LeaseId.None)));
}
