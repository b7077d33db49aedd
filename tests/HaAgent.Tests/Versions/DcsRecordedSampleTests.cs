using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Dcs.Kubernetes.State;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Sessions;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Operations;
using HaAgent.Model.Values;
using HaAgent.Testing.Versions;
using static HaAgent.Testing.Versions.RecordedFormats;
using static HaAgent.Tests.Versions.SampleRecords;

namespace HaAgent.Tests.Versions;

/// <summary>The records that the members of a cluster with two versions write for each other.</summary>
public sealed class DcsRecordedSampleTests
{
    private static readonly ClusterGeneration Generation = new(7, "n1", "7710413840860529352", 4)
    {
        CreatedAt = Time,
        Abandoned = [new(3, Time.AddHours(-1), 0x4000060)],
    };

    private static readonly ClusterOperation Restore = new(
        new(OperationKind.Restore, "n1") { Target = new(Name: "before") },
        Time,
        ["n1", "n2"],
        [new(new(StepAction.Recover, "n1"), new(Lsn: 0x4000060) { Keys = new("1", "{}", Generation: Generation) })],
        new(StepAction.Inspect, "n1")
    )
    {
        State = OperationState.Waiting,
        Generation = 7,
    };

    [Fact]
    public void KeepsKeyNames()
    {
        var keys = new DcsKeys("service", "demo");
        AssertOffered(
            "dcs/keys.txt",
            [
                .. Enum.GetValues<DcsRecord>().Select(keys.GetPath),
                keys.GetMemberPath(First),
                keys.Prefix + RenewalRecord.KeyName,
            ]
        );
    }

    [Fact]
    public void KeepsMember()
    {
        AssertKey("members/n2", MemberFields, MemberRecord.Write, cluster => ToFields(cluster.Members[0]));
        AssertWritten("dcs/members/all-fields.json", MemberRecord.Write(AllMemberFields));
        AssertOffered(
            "dcs/members/values.txt",
            [
                .. Enum.GetValues<PostgresRole>().Select(role => $"role = {WireFormat.RoleText(role)}"),
                .. Enum.GetValues<PostgresState>().Select(state => $"state = {WireFormat.StateText(state)}"),
            ]
        );
    }

    /// <summary>Fails if <see cref="ToFields"/> omits a field, even before the sample has that field.</summary>
    [Fact]
    public void ReadsEveryMemberFieldThatItWrites()
    {
        var written = MemberRecord.Write(MemberFields);
        var member = Assert.Single(Parse("members/n2", written).Members);
        Assert.Equal(written, MemberRecord.Write(ToFields(member)));
    }

    [Fact]
    public void KeepsSync() =>
        AssertKey(
            "sync",
            new SyncState(First, 1, ["n2", "n3"], default),
            sync => SyncRecord.Write(sync.Leader, sync.Quorum, sync.Voters),
            cluster => cluster.Sync
        );

    [Fact]
    public void KeepsFailover() =>
        AssertKey(
            "failover",
            new FailoverRequest(First, Second, Time, default) { AllowSlotLoss = true, Site = "east" },
            key => FailoverRecord.Write(key.Leader, key.Candidate, key.ScheduledAt, key.AllowSlotLoss, key.Site),
            cluster => cluster.Failover
        );

    [Fact]
    public void KeepsStatus()
    {
        var none = ImmutableDictionary<string, Lsn>.Empty;
        var status = new ClusterStatus(new(300), none.Add("archive", new(100)), ["n1", "n2"])
        {
            Timeline = new(3),
            Flushed = none.Add("n2", new(200)),
            FinalTimeline = new(4),
            CurrentSite = "east",
        };
        AssertKey("status", status, Write, cluster => cluster.Status);

        static string Write(ClusterStatus key) =>
            StatusRecord.WithOptime(
                StatusRecord.Write(key.Optime, key.Slots, key.RetainSlots, key.Timeline, key.Flushed, key.CurrentSite),
                key.Optime,
                key.FinalTimeline
            );
    }

    [Fact]
    public void KeepsHistory() =>
        AssertKey("history", History, line => HistoryRecord.Write([line]), cluster => cluster.History?[0]);

    [Fact]
    public void KeepsFailsafe() =>
        AssertStored(
            "dcs/failsafe.json",
            ImmutableSortedDictionary<string, string>.Empty.Add("n2", MemberFields.ApiUrl),
            FailsafeRecord.Write,
            text => Parse("failsafe", text).Failsafe,
            allowsNewFields: false
        );

    [Fact]
    public void KeepsTimelines() =>
        AssertKey(
            "haagent/timelines",
            new TimelineNumbers(new(5), new(4), First, new(new(3), new(100)), default)
            {
                LeftByForce = [new(2)],
                Reservation = new(Second, new(new(4), new(200))) { ConnUrl = "postgres://10.0.0.2:5432/postgres" },
            },
            TimelineNumbersRecord.Write,
            cluster => cluster.Timelines
        );

    [Fact]
    public void KeepsRecreatedSlots() =>
        AssertKey(
            "haagent/recreated_slots",
            new RecreatedSlots([new("reports", Second, "2030-01-02T03:04:05+00:00")], default),
            recreated => RecreatedSlotsRecord.Write(recreated.Slots),
            cluster => cluster.RecreatedSlots
        );

    [Fact]
    public void KeepsDeposed() =>
        AssertKey(
            "haagent/deposed",
            new DeposedPrimary(First, new(4), Generation.SystemIdentifier, Second),
            primary => DeposedRecord.Write([primary]),
            cluster => cluster.Deposed[0]
        );

    [Fact]
    public void KeepsRecovery() =>
        AssertKey(
            "haagent/recovery",
            new QuorumRecovery(0xcdf818194e3a8c32, ["10.0.0.1:2379"]),
            RecoveryRecord.Write,
            cluster => cluster.Recovery
        );

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ReadsRecoveryOfLaterVersion_OnlyToFence(bool isCopy)
    {
        var value = RecoveryRecord.Write(new(0xabc, []) { IsCopy = isCopy });
        var cluster = Parse("haagent/recovery", WithVersionTwo(value));
        Assert.NotNull(cluster.FindNewer(DcsRecord.Recovery));
        Assert.Equal(isCopy ? 0xabcUL : null, cluster.Recovery?.AbandonedDcs);
    }

    [Fact]
    public void ReadsDeposedOfLaterVersion()
    {
        var deposed = new DeposedPrimary(First, new(4), Generation.SystemIdentifier, Second);
        var cluster = Parse("haagent/deposed", WithVersionTwo(DeposedRecord.Write([deposed])));
        Assert.NotNull(cluster.FindNewer(DcsRecord.Deposed));
        Assert.Equal(deposed, Assert.Single(cluster.Deposed));
    }

    /// <summary>The value names the challenger. Only the presence and the version of the key are read.</summary>
    [Fact]
    public void KeepsChallenge() => Assert.All(ReadSamples("dcs/haagent/challenge.txt"), sample =>
        {
            var cluster = Parse("haagent/challenge", sample);
            Assert.NotEqual(DcsVersion.Absent, cluster.ChallengeVersion);
            Assert.Empty(cluster.Unreadable);
        });

    /// <summary>The value is for operators. Only the presence and the version of the key are read.</summary>
    [Fact]
    public void KeepsVoluntaryFailover()
    {
        const string Name = "dcs/haagent/voluntary_failover.json";
        AssertWritten(Name, VoluntaryFailover.Write(First));
        Assert.All(ReadSamples(Name), sample =>
        {
            var cluster = Parse("haagent/voluntary_failover", sample);
            Assert.NotEqual(DcsVersion.Absent, cluster.VoluntaryFailoverVersion);
            Assert.Empty(cluster.Unreadable);
        });
    }

    [Fact]
    public void KeepsPoolerPause() =>
        AssertKey(
            "haagent/pooler_pause",
            new PoolerPause("1f-1", First, Time, TimeSpan.FromSeconds(22.5), [new("10.0.0.1:6432", ["app"])]),
            PoolerPauseRecord.Write,
            cluster => cluster.PoolerPause
        );

    [Fact]
    public void KeepsLastingState() =>
        AssertOperationKey(
            "haagent/state",
            new LastingState(Drained: ["n2"], OldDataOn: ["n1"], Revoked: [Generation with { Number = 6 }])
            {
                Revision = 9,
                Hold = new(8, "n1", StopsServers: true),
                Generation = Generation,
            },
            OperationJson.Default.LastingState,
            records => records.State
        );

    [Fact]
    public void KeepsOperation() =>
        AssertOperationKey(
            "haagent/operation",
            new RunbookRecord(Restore),
            OperationJson.Default.RunbookRecord,
            records => records.Runbook
        );

    [Fact]
    public void KeepsBackup() =>
        AssertOperationKey(
            "haagent/backup",
            new BackupRecord([new("full", "0 3 * * 0", Time)], VerifiedAt: Time, BackupError: "no space"),
            OperationJson.Default.BackupRecord,
            records => records.Backups
        );

    /// <summary>
    /// An older version refuses a request with an unknown option. The whole request is therefore one fact, so that a
    /// new option must be omitted while it has its default value.
    /// </summary>
    [Fact]
    public void AddsNothingToAnExistingRequest() =>
        AssertOffered(
            "dcs/haagent/operation-request.txt",
            [JsonSerializer.Serialize(Restore.Request, OperationJson.Default.OperationRequest)]
        );

    [Fact]
    public void KeepsRenewal()
    {
        var renewal = new RenewalRecord(First, LeaseId.FromNumber(0x1f), TimeSpan.FromSeconds(12.5), default);
        AssertStored<(RenewalRecord Record, long? Since)>(
            "dcs/haagent/renewal.json",
            (renewal, 17),
            key => RenewalRecord.Format(key.Record.Member, key.Record.Session, key.Record.Guarantee, key.Since),
            text =>
            {
                var key = ToKey(RenewalRecord.KeyName, text);
                var listing = new KeyListing(1, KeyListing.Empty.Entries.Add(key.Name, new(key, 0)));
                var seen = RenewalRecord.Observe(null, KeyListing.Empty, listing, default);
                Assert.NotNull(seen);
                return (seen, RenewalRecord.FindFirstRevision(key, renewal.Session));
            }
        );
    }

    [Fact]
    public void KeepsKubernetesAnnotations()
    {
        AssertOffered(
            "dcs/kubernetes/annotations.txt",
            RecordLayout.All.SelectMany(layout => layout.Write("{}", "1").Keys.Select(key => $"{layout.Home} {key}"))
        );
        AssertStored(
            "dcs/kubernetes/lease.txt",
            new LeaseStamp(LeaseId.FromText("1f"), TimeSpan.FromSeconds(30), "n1", "endpoints"),
            stamp => stamp.Format("n1", "1"),
            text => LeaseStamp.Read(new Dictionary<string, string> { ["haagent/lease"] = text }, "n1")
        );
    }

    private static string WithVersionTwo(string json) =>
        json.Replace("\"version\":1", "\"version\":2", StringComparison.Ordinal);

    private static void AssertKey<T>(string key, T value, Func<T, string> write, Func<ClusterState, T?> select) =>
        AssertStored($"dcs/{key}.json", value, write, text => select(Parse(key, text)));

    private static void AssertOperationKey<T>(
        string key,
        T value,
        JsonTypeInfo<T> type,
        Func<OperationRecords, T> select
    )
    {
        AssertKey(key, value, record => JsonSerializer.Serialize(record, type), cluster => select(cluster.Operations));
        AssertOffered($"dcs/{key}-fields.txt", JsonFacts.OfType(type));
    }

    private static MemberRecordFields ToFields(Member member) =>
        new()
        {
            ConnUrl = member.ConnUrl ?? "",
            ApiUrl = member.ApiUrl ?? "",
            State = member.State ?? PostgresState.Stopped,
            Role = member.Role ?? PostgresRole.Uninitialized,
            Site = member.Site,
            CheckpointAfterPromoteMissing = member.CheckpointAfterPromote == false,
            TagsJson = member.Tags.NoFailover ? MemberFields.TagsJson : "{}",
            XlogLocation = member.Position,
            ReceiveLsn = member.ReceiveLsn,
            ReplayLsn = member.ReplayLsn,
            ReplicationState = member.ReplicationState,
            Timeline = member.Timeline,
            Pause = member.Pause,
            ShortTtl = member.ShortTtl,
            UsableLogicalSlots = member.UsableLogicalSlots ?? [],
            Slots = member.Slots,
            SlotsInUse = member.SlotsInUse,
            WalKey = member.WalKey,
            TlsKey = member.TlsKey,
            CheckpointerPid = (int?)member.CheckpointerPid,
            ReportsDcsRollback = member.ReportsDcsRollback,
            RememberedTimeline = member.RememberedTimeline,
            HasLostStandbyConfig = member.HasLostStandbyConfig,
            IsDataUnverified = member.IsDataUnverified,
            IsExiting = member.IsExiting,
            HasWriteFault = member.HasWriteFault,
            EarlyTakeover = member.EarlyTakeover,
            StandbySlot = member.StandbySlot,
            ObservesTakeover = member.ObservesTakeover,
        };
}
