using HaAgent.Dcs.Caching;
using HaAgent.Dcs.Etcd.Caching;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Records;

/// <summary>
/// Tests the fields and revisions from which the HA loop detects that a data directory or the DCS was restored. The
/// mark is the highest revision of the cluster's permanent keys. The epoch increases whenever etcd is found to have
/// lost data.
/// </summary>
public sealed class RollbackEvidenceTests
{
    [Fact]
    public void ReadsTimelineAndFlushedLsns_FromStatus()
    {
        var status = Parse(
            "status",
            """{"optime":130,"haagent":{"timeline":2,"flushed":{"a":123,"b":"120","c":[]}}}"""
        ).Status;
        Assert.Equal(new Timeline(2), status.Timeline);
        Assert.Equal(new Dictionary<string, Lsn> { ["a"] = new(123), ["b"] = new(120) }, status.Flushed);
    }

    [Theory]
    [InlineData("""{"optime":130}""")]
    [InlineData("""{"optime":130,"haagent":7}""")]
    [InlineData("""{"optime":130,"haagent":{"timeline":-1,"flushed":[1]}}""")]
    public void IgnoresStatusAdditions_WhenMissingOrMalformed(string json)
    {
        var status = Parse("status", json).Status;
        Assert.Equal((new Lsn(130), Timeline.Unknown), (status.Optime, status.Timeline));
        Assert.Empty(status.Flushed);
    }

    [Theory]
    [InlineData("""{"haagent":{"dcs_rollback":true}}""", true, false)]
    [InlineData("""{"haagent":{"dcs_rollback":{},"data_unverified":true}}""", false, true)]
    [InlineData("""{"state":"running"}""", false, false)]
    public void ReadsMemberFlags(string json, bool rollback, bool unverified)
    {
        var member = Assert.Single(Parse("members/a", json).Members);
        Assert.Equal((rollback, unverified), (member.ReportsDcsRollback, member.IsDataUnverified));
    }

    [Theory]
    [InlineData("initialize", 7)]
    [InlineData("config", 7)]
    [InlineData("status", 7)]
    [InlineData("sync", 7)]
    [InlineData("history", 7)]
    [InlineData("haagent/timelines", 7)]
    [InlineData("leader", 0)]
    [InlineData("failover", 0)]
    [InlineData("members/a", 0)]
    public void MarkCountsOnlyPermanentKeys(string key, long revision) =>
        Assert.Equal(revision, Parse(key, "{}").Mark.Version.ToNumber());

    [Theory]
    [InlineData("same", 7, 5, false)]
    [InlineData("rewritten", 8, 5, false)]
    [InlineData("created again", 9, 9, false)]
    [InlineData("older", 6, 5, true)]
    [InlineData("other value", 7, 5, true)]
    [InlineData("older key, rewritten", 8, 3, true)]
    public void ComparesKeys_WhenGlobalRevisionIsHigher(string value, long modified, long created, bool isRolledBack)
    {
        var cached = new KeyCacheSnapshot(Epoch: 0, Revision: 7, [new("status", "same", 7, 5, LeaseId.None)]);
        var read = new PrefixReadResult(
            [new("status", value, modified, created, LeaseId.None)],
            new Etcdserverpb.ResponseHeader { Revision = 1000 }
        );
        Assert.Equal(isRolledBack, cached.IsNewerThan(read.Header.Revision, read.Find));
    }

    [Fact]
    public void WakesLoop_WhenOnlyEpochOrMarkChanges()
    {
        var key = new StoredKey("sync", "{}", 7, 5, LeaseId.None);
        var cache = new KeyCache(new NodeName("a"));
        cache.Rebuild([key], 7, epoch: 0, clusterId: 1);
        Assert.Equal(new DcsMark(1, new(7)), cache.State.Mark);
        var wakes = 0;
        cache.Changed += _ => wakes++;

        cache.Rebuild([key], 7, epoch: 1, clusterId: 2);
        Assert.Equal((1, 1L, new DcsMark(2, new(7))), (wakes, cache.State.Epoch, cache.State.Mark));
        cache.ApplyEvents([("sync", 8, key with { ModRevision = 8 })]);
        Assert.Equal((2, new DcsMark(2, new(8))), (wakes, cache.State.Mark));
    }

    [Fact]
    public void IgnoresRead_FromPreviousEpoch()
    {
        var cache = new KeyCache(new NodeName("a"));
        cache.Rebuild([], 2, epoch: 1);
        cache.Rebuild([new("leader", "b", 70, 70, LeaseId.FromNumber(1))], 70, epoch: 0);
        Assert.True(cache.State.IsUnlocked);
    }

    private static ClusterState Parse(string key, string value) =>
        ClusterStateParser.Parse([new(key, value, 7, 5, LeaseId.None)]);
}
