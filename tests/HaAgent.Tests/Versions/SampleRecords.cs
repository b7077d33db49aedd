using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;

namespace HaAgent.Tests.Versions;

/// <summary>The input from which the samples were recorded. Add values for new fields, but change none.</summary>
internal static class SampleRecords
{
    public static readonly NodeName First = new("n1");
    public static readonly NodeName Second = new("n2");
    public static readonly DateTimeOffset Time = new(2030, 1, 2, 3, 4, 5, TimeSpan.Zero);

    public static readonly HistoryLine History = new(
        new(2),
        new(0x3000000),
        "no recovery target specified",
        "2030-01-02T03:04:05+00:00",
        "n1"
    );

    /// <summary>The fields that other members read for their decisions.</summary>
    public static readonly MemberRecordFields MemberFields = new()
    {
        ConnUrl = "postgres://10.0.0.2:5432/postgres",
        ApiUrl = "http://10.0.0.2:8008/patroni",
        State = PostgresState.Running,
        Role = PostgresRole.Replica,
        Site = "east",
        CheckpointAfterPromoteMissing = true,
        TagsJson = """{"nofailover":true}""",
        XlogLocation = new(0x4000030),
        ReceiveLsn = new(0x4000020),
        ReplayLsn = new(0x4000010),
        ReplicationState = ReplicationState.Streaming,
        Timeline = new(3),
        Pause = true,
        ShortTtl = TimeSpan.FromSeconds(5),
        UsableLogicalSlots = ["reports"],
        Slots = ["archive"],
        SlotsInUse = [new("cdc", "app", "pgoutput")],
        WalKey = "a2V5",
        CheckpointerPid = 4243,
        ReportsDcsRollback = true,
        RememberedTimeline = new(4),
        HasLostStandbyConfig = true,
        IsDataUnverified = true,
        IsExiting = true,
        HasWriteFault = true,
        EarlyTakeover = Member.EarlyTakeoverReady,
        StandbySlot = "west",
        ObservesTakeover = true,
    };

    /// <summary>Also has the fields that are only displayed.</summary>
    public static readonly MemberRecordFields AllMemberFields = MemberFields with
    {
        ProxyUrl = "postgres://10.0.0.2:6432/postgres",
        PendingRestart = [new("max_connections", "100", "200")],
        ScheduledRestart = new(Time, default, null, """{"schedule":"2030-01-02T03:04:05+00:00"}""", Time),
        ShortTimingBlocker = First,
        CopiedBytes = new(1024),
        Problem = "the disk is full",
        RollbackReports = 2,
    };

    public static StoredKey ToKey(string name, string value) => new(name, value, 1, 1, LeaseId.FromNumber(1));

    public static ClusterState Parse(string key, string value) => ClusterStateParser.Parse([ToKey(key, value)]);
}
