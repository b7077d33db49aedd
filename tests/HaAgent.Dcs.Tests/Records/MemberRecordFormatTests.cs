using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Tests.Records;

/// <summary>Tests reading and writing a member key, in the formats of all Patroni versions.</summary>
public sealed class MemberRecordFormatTests
{
    private const string UrlFields =
        "\"conn_url\":\"postgres://10.0.0.1:5432/postgres\",\"api_url\":\"http://10.0.0.1:8008/patroni\"";

    [Fact]
    public void ReadsAllFieldsOfMember()
    {
        var member = ParseMember(
            $$"""
            {{{UrlFields}},"state":"running","role":"replica","version":"4.1.4",
            "tags":{"clonefrom":true,"datacenter":"dc1"},"xlog_location":67108960,"replay_lsn":67108952,
            "receive_lsn":67108960,"replication_state":"streaming","timeline":1}
            """
        );
        Assert.Equal(
            (PostgresState.Running, PostgresRole.Replica, "4.1.4"),
            (member.State, member.Role, member.Version)
        );
        Assert.Equal(
            ("postgres://10.0.0.1:5432/postgres", "http://10.0.0.1:8008/patroni"),
            (member.ConnUrl, member.ApiUrl)
        );
        Assert.Equal(
            (new Lsn(67108960), new Lsn(67108952), new Timeline(1)),
            (member.Position, member.ReplayLsn, member.Timeline)
        );
        Assert.True(member.Tags.CloneFrom);
        Assert.Equal("""{"clonefrom":true,"datacenter":"dc1"}""", member.Tags.Json);
    }

    [Fact]
    public void KeepsPublishedText_WhenRoleAndStatesAreUnknown()
    {
        var member = ParseMember("""{"role":"witness","state":"upgrading","replication_state":"waiting"}""");
        Assert.Equal((null, null, ReplicationState.None), (member.Role, member.State, member.ReplicationState));
        Assert.Equal(
            ("witness", "upgrading", "waiting"),
            (member.RoleText, member.StateText, member.ReplicationStateText)
        );
    }

    [Fact]
    public void ReadsMember_FromOldPatroniVersion()
    {
        var member = ParseMember(
            """{"role":"master","xlog_location":"67108960","timeline":"3","pause":"true","conn_url":null,"later":{}}"""
        );
        Assert.Equal((PostgresRole.Primary, "unknown"), (member.Role, member.StateText));
        Assert.Equal((new Lsn(67108960), new Timeline(3), true), (member.Position, member.Timeline, member.Pause));
        Assert.Null(member.ConnUrl);
        Assert.Null(member.CheckpointAfterPromote);
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("\"text\"")]
    [InlineData("{broken")]
    [InlineData("17")]
    public void ReadsMemberAsUnknown_WhenValueIsInvalid(string value)
    {
        var member = ParseMember(value);
        Assert.Equal((null, null, null), (member.State, member.Role, member.ConnUrl));
    }

    [Theory]
    [InlineData("""{"nofailover":true}""", true, 0)]
    [InlineData("""{"nofailover":"true","failover_priority":3}""", true, 0)]
    [InlineData("""{"failover_priority":0}""", true, 0)]
    [InlineData("""{"failover_priority":"2"}""", false, 2)]
    [InlineData("""{"nofailover":false,"failover_priority":2}""", false, 2)]
    [InlineData("{}", false, 1)]
    public void ReadsFailoverTags(string tags, bool noFailover, int priority)
    {
        var read = ParseMember($$"""{"tags":{{tags}}}""").Tags;
        Assert.Equal((noFailover, priority), (read.NoFailover, read.FailoverPriority));
    }

    [Fact]
    public void WritesMemberInPatroniFormat()
    {
        var json = MemberRecord.Write(
            new MemberRecordFields
            {
                ConnUrl = "postgres://10.0.0.1:5432/postgres",
                ApiUrl = "http://10.0.0.1:8008/patroni",
                State = PostgresState.Running,
                Role = PostgresRole.Primary,
                CheckpointAfterPromoteMissing = true,
                TagsJson = """{ "datacenter": "dcé" }""",
                PendingRestart = [new PendingParameter("wal_level", "replica", "logical")],
                XlogLocation = new(67109768),
                Timeline = new(2),
                Pause = true,
            }
        );
        Assert.Equal(
            "{"
                + UrlFields
                + ",\"state\":\"running\",\"role\":\"primary\",\"version\":\"4.1.4\",\"checkpoint_after_promote\":false,"
                + "\"tags\":{\"datacenter\":\"dc\\u00e9\"},\"pending_restart\":true,"
                + "\"pending_restart_reason\":{\"wal_level\":{\"old_value\":\"replica\",\"new_value\":\"logical\"}},"
                + "\"xlog_location\":67109768,\"timeline\":2,\"pause\":true,\"haagent\":{\"version\":\"0.0.0\"}}",
            json
        );
        Assert.False(ParseMember(json).CheckpointAfterPromote);
    }

    [Fact]
    public void PublishesShortTtlSupportAndValue()
    {
        var fields = new MemberRecordFields
        {
            ConnUrl = "postgres://10.0.0.1:5432/postgres",
            ApiUrl = "http://10.0.0.1:8008/patroni",
            State = PostgresState.Running,
            Role = PostgresRole.Primary,
        };
        var withDefaultTtl = ParseMember(MemberRecord.Write(fields));
        var withShortTtl = ParseMember(MemberRecord.Write(fields with { ShortTtl = TimeSpan.FromSeconds(5) }));
        Assert.Equal((true, null), (withDefaultTtl.RunsHaAgent, withDefaultTtl.ShortTtl));
        Assert.Equal((true, TimeSpan.FromSeconds(5)), (withShortTtl.RunsHaAgent, withShortTtl.ShortTtl));
    }

    [Theory]
    [InlineData("""{"haagent":{"ttl":"soon"}}""")]
    [InlineData("""{"haagent":{"ttl":0}}""")]
    [InlineData("""{"haagent":{"ttl":-5}}""")]
    public void IgnoresInvalidShortTtl(string value) => Assert.Null(ParseMember(value).ShortTtl);

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"haagent":null}""")]
    [InlineData("""{"haagent":"short-ttl"}""")]
    [InlineData("""{"haagent":["short-ttl"]}""")]
    [InlineData("garbage")]
    public void AssumesNoShortTtlSupport_WithoutHaAgentFields(string value)
    {
        var member = ParseMember(value);
        Assert.Equal((false, null), (member.RunsHaAgent, member.ShortTtl));
    }

    /// <summary>After a restore of etcd, the same revision can have a different value.</summary>
    [Fact]
    public void ReparsesMember_WhenValueRevisionOrLeaseChanges()
    {
        var key = new StoredKey(
            "members/a",
            """{"state":"running"}""",
            ModRevision: 7,
            CreateRevision: 5,
            LeaseId.FromNumber(1)
        );
        var previous = ClusterStateParser.Parse([key]);
        Member Reparse(StoredKey now) => Assert.Single(ClusterStateParser.Parse([now], previous).Members);

        Assert.Same(previous.Members[0], Reparse(key));
        Assert.Equal(PostgresState.Stopped, Reparse(key with { Value = """{"state":"stopped"}""" }).State);
        Assert.Equal(new DcsVersion(8), Reparse(key with { ModRevision = 8 }).KeyVersion);
        Assert.Equal(LeaseId.FromNumber(2), Reparse(key with { Lease = LeaseId.FromNumber(2) }).LeaseId);
    }

    private static Member ParseMember(string value) => Assert.Single(Parse(("members/a", value)).Members);

    private static ClusterState Parse(params (string Key, string Value)[] keys) =>
        ClusterStateParser.Parse(keys.Select(key => new StoredKey(key.Key, key.Value, 7, 5, LeaseId.None)));
}
