using System.Text.Json.Nodes;
using HaAgent.Core.Decisions;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.EarlyTakeover;
using HaAgent.Core.State.EarlyTakeover;
using HaAgent.Core.State.Lease;
using HaAgent.Model.Cluster;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Runtime.Loop;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.EarlyTakeover;

public class EarlyTakeoverPolicyTests
{
    private static readonly HostsProbed CutOff = new(
        new("a"),
        DcsVersion.Absent,
        IsReachable: false,
        HasReadDcs: false,
        Given.Now,
        Given.Now
    );

    private static readonly SlotReading LogicalSlot = new(
        "cdc",
        IsPhysical: false,
        Active: false,
        default,
        default,
        HasXmin: false,
        "app",
        "pgoutput",
        IsLost: false
    );

    [Theory]
    [InlineData("on", false, "b", Member.EarlyTakeoverReady)]
    [InlineData("remote_write", false, "b", Member.EarlyTakeoverReady)]
    [InlineData("local", false, "b", "synchronous_commit is local or off")]
    [InlineData("on", true, "b", "synchronous_commit is local or off")]
    [InlineData("on", false, "", "there is no synchronous standby")]
    [InlineData("on", false, "ANY 1 (b,c)", "there is no synchronous standby")]
    public void LeaderConsents_OnlyIfItsCommitsWaitForTheStandby(
        string level,
        bool hasOverride,
        string names,
        string expected
    )
    {
        var leader = Leader(sql =>
            sql with
            {
                SynchronousCommit = level,
                HasLocalCommitOverride = hasOverride,
                SynchronousStandbyNames = names,
            }
        );

        Assert.StartsWith(expected, EarlyTakeoverPolicy.GetStatus(leader), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("setting", "use_pg_rewind is off")]
    [InlineData("program", "pg_rewind is not installed on a")]
    [InlineData("parameters", "pg_rewind needs full_page_writes, and wal_log_hints or data checksums")]
    [InlineData("login", "pg_rewind on a could not use its login")]
    public void LeaderWithholdsConsent_WithoutWorkingRewind(string missing, string expected)
    {
        var refusal = FindingCatalog.RewindLogin.Warning("the login failed", "Correct it.", command: null);
        var view = Leader(sql => sql with { MeetsRewindRequirements = missing != "parameters" })
            .WithSettings(s => s with { UsePgRewind = missing != "setting" })
            .With(v => v with { Postgres = v.Postgres with { HasRewindTool = missing != "program" } })
            .With(v => v with { CheckFindings = missing == "login" ? [refusal] : [] });

        Assert.Equal(expected, EarlyTakeoverPolicy.GetStatus(view));
    }

    [Theory]
    [InlineData(300, 299, EarlyTakeoverPolicy.SpentStatus)]
    [InlineData(300, 300, Member.EarlyTakeoverReady)]
    [InlineData(0, 0, Member.EarlyTakeoverReady)]
    public void SuccessorWithholdsConsent_ForTheInterval(int interval, int seconds, string expected)
    {
        var leader = Leader(sql => sql)
            .WithSettings(s => s with { StepDown = s.StepDown with { MinInterval = TimeSpan.FromSeconds(interval) } })
            .WithLockOrigin(LockOrigin.EarlyTakeover)
            .With(view => view with { State = StateAfter.Readings(view) })
            .With(view => view with { At = view.At + TimeSpan.FromSeconds(seconds) });

        Assert.Equal(expected, EarlyTakeoverPolicy.GetStatus(leader));
    }

    [Fact]
    public void LeaderWithholdsConsent_WithFailoverSlotThatWaitsForItsStandby()
    {
        var slot = LogicalSlot with { IsFailover = true };
        var leader = Leader(sql => sql with { Slots = [slot], SynchronizedStandbySlots = ["b"] })
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { UsableLogicalSlots = ["cdc"] })] });

        Assert.Equal("a has the logical slot cdc", EarlyTakeoverPolicy.GetStatus(leader));
    }

    [Fact]
    public void LeaderWithholdsConsent_WithoutGuard()
    {
        var leader = Leader(sql => sql).WithGuard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) });

        Assert.Equal("the lease guard of a is not running", EarlyTakeoverPolicy.GetStatus(leader));
    }

    [Fact]
    public void StandbyPublishesItsLogicalSlot()
    {
        var view = Given.Replica().WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On }).Build();
        var sql = (SqlReading.Answered)view.Postgres.Sql with { Slots = [LogicalSlot] };

        var slot = EarlyTakeoverPolicy.FindStandbySlot(view with { Postgres = view.Postgres with { Sql = sql } });

        Assert.Equal("cdc", slot);
    }

    [Fact]
    public void StandbyKeepsPublishingSlot_WhileItsQueryFails()
    {
        var view = Given
            .Replica()
            .WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On })
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { StandbySlot = "cdc" })] })
            .Build();
        view = view with { State = StateAfter.Readings(view) };
        var postgres = view.Postgres with { Sql = new SqlReading.Unknown("too many clients") };

        Assert.Null(EarlyTakeoverPolicy.FindStandbySlot(view));
        Assert.Equal("cdc", EarlyTakeoverPolicy.FindStandbySlot(view with { Postgres = postgres }));
    }

    [Theory]
    [InlineData("b")]
    [InlineData("c")]
    public void LeaderWithholdsConsent_IfAStandbyHasALogicalSlot(string standby)
    {
        var leader = Leader(sql => sql).WithCluster(c => c with { Members = [.. c.Members.Select(AddSlot)] });

        Assert.Equal($"{standby} has the logical slot cdc", EarlyTakeoverPolicy.GetStatus(leader));

        Member AddSlot(Member member) => member.Name.Value == standby ? member with { StandbySlot = "cdc" } : member;
    }

    [Fact]
    public void NoConfigurationIsApplied_BeforeTheDcsWasRead()
    {
        var primary = Given.Primary().WithState(_ => new());

        Assert.NotNull(ConfigurationTask.GetIfDue(primary));
        Assert.Null(ConfigurationTask.GetIfDue(primary.WithDcsUnavailable()));
    }

    [Theory]
    [InlineData(Member.EarlyTakeoverReady, false)]
    [InlineData("there is a logical slot", true)]
    public void LeaderAppliesReloadWithoutDcs_OnlyIfItHasNotConsented(string status, bool isApplied)
    {
        var leader = Leader(sql => sql)
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { EarlyTakeover = status })] })
            .With(view => view with { State = StateAfter.Readings(view) })
            .WithSettings(s => s with { ConfigGeneration = 7 })
            .WithDcsUnavailable();

        Assert.Equal(isApplied, ConfigurationTask.GetIfDue(leader) is not null);
    }

    [Theory]
    [InlineData(true, "has not read the DCS")]
    [InlineData(false, "a standby may have taken over")]
    public void PostponedReloadIsLoggedOnce_AndAppliedWhenTheDcsResponds(bool isRestarted, string reason)
    {
        using var log = new LogLineRecorder();
        var reporter = new PostponedReloadReporter(log);
        var leader = Leader(sql => sql)
            .WithCluster(c =>
                c with
                {
                    Members = [.. c.Members.Select(m => m with { EarlyTakeover = Member.EarlyTakeoverReady })],
                }
            )
            .With(view => view with { State = isRestarted ? new() : StateAfter.Readings(view) });
        var dcs = leader.Build().Dcs;
        reporter.Report(leader.WithDcsUnavailable());
        Assert.Empty(log.Lines);

        leader
            .WithSettings(s => s with { ConfigGeneration = 7, ReloadCount = 1 })
            .With(view => view with { State = StateAfter.Readings(view) });
        reporter.Report(leader);
        reporter.Report(leader);
        Assert.Contains(reason, Assert.Single(log.Lines), StringComparison.Ordinal);
        Assert.Null(ConfigurationTask.GetIfDue(leader));

        var task = ConfigurationTask.GetIfDue(leader.With(view => view with { Dcs = dcs }));
        Assert.True(Assert.IsType<HousekeepingTask.ApplyConfiguration>(task).Plan.Force);
    }

    [Fact]
    public void IsolationEnds_OnlyWhenTheDcsResponds()
    {
        var leader = Leader(sql => sql);
        HostsProbed[] rounds = [CutOff, CutOff with { IsReachable = true }, CutOff, CutOff with { HasReadDcs = true }];

        var isIsolated = Array.ConvertAll(rounds, round =>
            EarlyTakeoverPolicy.IsIsolated(leader.WithState(s => s.Apply(round)))
        );

        Assert.Equal([false, true, true, false], isIsolated);
    }

    [Fact]
    public void IsolatedLeaderIsFencedWithoutFastShutdown()
    {
        var leader = Leader(sql => sql).With(view => view with { At = view.Authority.FenceAt });

        Assert.True(GetTimeToStop(leader) > LeaseTimes.MinFastShutdownTime);
        Assert.True(
            GetTimeToStop(leader.WithState(s => s.Apply(CutOff).Apply(CutOff))) <= LeaseTimes.MinFastShutdownTime
        );

        static TimeSpan GetTimeToStop(Given given) =>
            given.AssertDecision<Decision.Fence>(ReasonId.LeaseAboutToExpire).Deadline - given.Build().At;
    }

    [Fact]
    public void LeaderIsNotIsolated_IfNoStandbyCanTakeOver()
    {
        var leader = Leader(sql => sql).WithState(s => s.Apply(CutOff).Apply(CutOff));

        Assert.False(EarlyTakeoverPolicy.IsIsolated(leader.Copy().WithFailsafeAuthority(TimeSpan.Zero)));
        Assert.False(
            EarlyTakeoverPolicy.IsIsolated(
                leader.WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.Observe })
            )
        );
    }

    [Theory]
    [InlineData("on", "on", "etcd", null)]
    [InlineData("observe", "quorum", "Consul", null)]
    [InlineData("on", "on", "Consul", "on Consul")]
    [InlineData("on", "on", "ZooKeeper", "on ZooKeeper")]
    [InlineData("on", "quorum", "Kubernetes", "with synchronous_mode: quorum")]
    public void RefusesWhatIsNotSupported(string value, string mode, string dcs, string? subject)
    {
        var config = new JsonObject
        {
            ["synchronous_mode"] = mode,
            ["haagent"] = new JsonObject { ["early_takeover"] = value },
        };

        Assert.Equal(
            subject is null ? null : $"haagent.early_takeover is not supported {subject}; set it to off",
            FailoverSchema.FindTakeoverRefusal(before: [], config, dcs)
        );
    }

    [Theory]
    [InlineData(1, new[] { "b", "c" })]
    [InlineData(2, new[] { "c" })]
    public void NewPrimary_DoesNotWaitForDeposedLeaderToConnect(uint deposedOn, string[] expected)
    {
        var view = Given
            .Primary()
            .WithSyncStandbys(0, "a", "c")
            .WithCluster(c => c with { Sync = c.Sync with { Leader = new("b") } })
            .WithCluster(c => c with { Status = c.Status with { Timeline = new(2) } })
            .WithCluster(c => c with { Deposed = [new(new("b"), new(deposedOn), Given.SystemId, new("a"))] })
            .Build();
        var sql = (SqlReading.Answered)view.Postgres.Sql with { SynchronousStandbyNames = "2 (b,c)", WalSenders = [] };

        var state = StateAfter.Readings(view with { Postgres = view.Postgres with { Sql = sql } });

        Assert.Equal(expected, state.Replication.StreamedAt.Keys.Order(StringComparer.Ordinal));
    }

    private static Given Leader(Func<SqlReading.Answered, SqlReading.Answered> change)
    {
        var leader = Given
            .Primary()
            .WithSyncStandbys(0, "b")
            .WithSettings(s => s with { EarlyTakeover = EarlyTakeoverMode.On, UsePgRewind = true })
            .WithCluster(c => c with { Members = [.. c.Members.Select(member => member with { RunsHaAgent = true })] });
        var sql = (SqlReading.Answered)leader.Build().Postgres.Sql with
        {
            SynchronousStandbyNames = "b",
            MeetsRewindRequirements = true,
        };
        return leader
            .With(view => view with { Postgres = view.Postgres with { Sql = change(sql), HasRewindTool = true } })
            .With(view => view with { State = StateAfter.Readings(view) });
    }
}
