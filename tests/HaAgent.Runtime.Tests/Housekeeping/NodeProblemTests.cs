using HaAgent.Core.Node;
using HaAgent.Core.Rules.Repair;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Findings;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

/// <summary>
/// Tests the problems that a node publishes in its member record, and the repair state and backoff behind them.
/// </summary>
public class NodeProblemTests
{
    private static readonly JobSpec.BaseBackup BaseBackup = new(new(new("a"), "postgres://a"), IsSourceLeader: true);

    /// <summary>The member record is public, and a command's output may contain a password.</summary>
    [Fact]
    public void OmitsCommandOutput()
    {
        Assert.Contains(
            "\"problem\":\"replica creation failed after 2 attempts [repair_failing]",
            MemberRecordTask.BuildJson(AfterFailures(2), new(new("b"), "demo", "postgres://b", "http://b")),
            StringComparison.Ordinal
        );
        var stopped = Given
            .Stopped()
            .WithState(s =>
                s.With(new() { LastStartFailure = new(Given.Now, "FATAL:  out of memory, password=secret") })
            );
        Assert.Matches(
            "^PostgreSQL does not start: there is not enough memory(?!.*secret)",
            NodeProblem.Describe(stopped)
        );
        Assert.Null(NodeProblem.Describe(Given.Replica()));
        Assert.Null(NodeProblem.Describe(Given.EmptyDirectory()));
    }

    [Fact]
    public void ListsWriteFault_WhenCheckHasFoundItsCause()
    {
        NodeView view = Given.Replica().WithWriteFault(WriteFault.DiskFull);
        var cause = FindingCatalog.DiskFull.Critical("no space is left", null, "Free some.", "df").From(view.Self);

        Assert.Matches(@"\[write_fault\].*\[disk_full\]", NodeProblem.Describe(view with { CheckFindings = [cause] }));
    }

    [Theory]
    [InlineData(-1, 10, "--candidate b")]
    [InlineData(0, 10, "--candidate b")]
    [InlineData(1, 10, "--candidate c")]
    [InlineData(-1, 6, "why")] // The key of c may be outdated.
    public void AdvisesFailover_OnlyToMemberWithMostWal(int bytesAhead, int leaderlessSeconds, string expected)
    {
        var other = Given.CreateMember("c", PostgresRole.Replica) with
        {
            Position = new((ulong)((long)Given.DefaultLsn.Value + bytesAhead)),
        };
        NodeView view = Given
            .Replica("b")
            .WithSyncStandbys(quorum: 0)
            .WithLeaderLost()
            .WithCluster(cluster => cluster with { Members = [Given.CreateMember("b", PostgresRole.Replica), other] });
        view = view with
        {
            At = view.At + TimeSpan.FromSeconds(leaderlessSeconds),
            State = view.State with { Dcs = view.State.Dcs with { RegisteredSince = view.At } },
        };

        var finding = Assert.Single(NodeProblem.Find(view), found => found.Kind == FindingCatalog.ElectionBlocked);

        Assert.Contains(expected, finding.Command, StringComparison.Ordinal);
    }

    [Fact]
    public void AdvisesTheLog_WhenNoWalArrives()
    {
        NodeView view = Given.Replica().Running(inRecovery: true, position: 0x4000000);
        var sql = view.Sql()! with { ReplicationState = ReplicationState.None };
        view = view with { Postgres = view.Postgres with { Sql = sql } };
        view = view with { State = view.State.Apply(new Observed(view)), At = view.At + view.Settings.Ttl };

        Assert.Matches("^no WAL has arrived .*journalctl", NodeProblem.Describe(view));
    }

    [Theory]
    [InlineData(29, 1, false)]
    [InlineData(30, 1, true)]
    [InlineData(59, 20, false)]
    [InlineData(60, 20, true)]
    public void ReportsStartupWithoutProgress(int idleSeconds, int loopWaitSeconds, bool isReported)
    {
        var progress = new StartupProgress(Given.Now - TimeSpan.FromSeconds(idleSeconds), "000000010000000000000003");
        var starting = Given
            .Replica()
            .StartingUp()
            .WithSettings(s => s with { LoopWait = TimeSpan.FromSeconds(loopWaitSeconds) })
            .With(view => view with { Postgres = view.Postgres with { Startup = progress } });

        Assert.Equal(
            isReported
                ? "PostgreSQL is starting but makes no progress at the WAL segment 000000010000000000000003"
                : null,
            NodeProblem.Find(starting).FirstOrDefault()?.Cause
        );
    }

    [Fact]
    public void ReportsPromotion_OnlyWhenItTakesLong()
    {
        Assert.Empty(ListIds(Promoting(seconds: 1)));
        Assert.Equal(["promotion_delayed"], ListIds(Promoting(seconds: 10)));

        static Given Promoting(int seconds)
        {
            var since = Given.Now - TimeSpan.FromSeconds(seconds);
            var progress = PromotionProgress.None.WithPendingPromotion(since, waitsForServer: true, Given.DefaultLsn);
            return Given.Replica().WithLeader("b").WithState(s => s.With(new() { PromotionProgress = progress }));
        }
    }

    [Fact]
    public void ReportsNewerHistory() =>
        Assert.Equal(
            ["newer_history"],
            ListIds(Given.Stopped().WithState(s => s.With(new() { Record = new() { HasNewerHistory = true } })))
        );

    [Fact]
    public void ReportsOnlyTheAbandonedDcs()
    {
        var given = Given
            .Stopped()
            .WithWriteFault(WriteFault.DiskFull)
            .WithCluster(cluster =>
                cluster with
                {
                    Mark = new(7, new(100)),
                    Recovery = new(7, []) { IsCopy = true },
                }
            );

        Assert.Equal(["dcs_abandoned"], ListIds(given));
    }

    [Fact]
    public void ReportsMissingSynchronousStandby_OnlyOnTheLeader()
    {
        var counted = new StandbysCounted("no standby is synchronous");

        Assert.Equal(["no_sync_standby"], ListIds(Given.Primary().WithState(s => s.Apply(counted))));
        Assert.Empty(ListIds(Given.Replica().WithState(s => s.Apply(counted))));
    }

    [Fact]
    public void ReportsInvalidSetting()
    {
        var given = Given.Replica().WithSettings(s => s with { InvalidSettings = [new(["ttl"], "soon", "a number")] });

        Assert.Equal(["setting_invalid"], ListIds(given));
    }

    [Fact]
    public void ReportsRewindThatCannotStart() =>
        Assert.StartsWith(
            "the data directory could not be rewound",
            NodeProblem.Describe(
                Given
                    .Stopped()
                    .WithSettings(s => s with { UsePgRewind = true })
                    .WithState(s => s.With(new() { Rewind = RewindState.Needed, RepairFailedAt = Given.Now }))
            ),
            StringComparison.Ordinal
        );

    [Fact]
    public void ReportsFailedComparison_OnlyIfItFailedAfterServerWasPrimary()
    {
        // An election cancels the comparison of a replica, which then wins.
        var check = new JobSpec.CheckDivergence(new(new("a"), "postgres://a"));
        var canceled = StateAfter.Job(Given.Replica().Build().State, check, new JobResult.Canceled());
        var promoted = StateAfter.Readings(Given.Primary("b").WithState(_ => canceled));
        var demoted = Given.Replica().WithState(_ => promoted.With(new() { Rewind = RewindState.CheckDue }));
        Assert.Null(NodeProblem.Describe(demoted));

        Assert.StartsWith(
            "the timeline of this former primary cannot be compared",
            NodeProblem.Describe(demoted.WithState(s => StateAfter.Job(s, check, new JobResult.Failed("refused")))),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ReportsDivergence_WhenRepairIsDisabled()
    {
        var diverged = Given.Replica().WithState(s => s.With(new() { Rewind = RewindState.Needed }));
        Assert.StartsWith(
            "the timeline has diverged from the leader",
            NodeProblem.Describe(diverged.Copy().WithSettings(s => s with { UsePgRewind = false })),
            StringComparison.Ordinal
        );
        Assert.Null(NodeProblem.Describe(diverged.WithSettings(s => s with { UsePgRewind = true })));
    }

    [Fact]
    public void ReportsFailedRewind_UntilServerFollowsAnotherTimeline()
    {
        var failed = Given
            .Replica()
            .WithState(s => s.With(new() { Rewind = RewindState.Failed }))
            .WithSettings(s => s with { UsePgRewind = true });
        Assert.StartsWith("pg_rewind failed", NodeProblem.Describe(failed), StringComparison.Ordinal);
        Assert.Equal(PostgresState.Diverged, PublishedState.GetState(failed));

        var proven = new DivergenceState()
            .WithCheckResult(new(new("a"), new(2), new(2)), hasDiverged: true)
            .WithRepairFailed();
        Assert.Equal(RewindState.Failed, proven.WithStreaming(reachedTimeline: null).State);
        Assert.Equal(RewindState.CheckDue, proven.WithStreaming((new("c"), new(3))).State);
        Assert.Equal(
            RewindState.CheckDue,
            new DivergenceState().WithCheckDue().WithRepairFailed().WithStreaming(reachedTimeline: null).State
        );
    }

    [Fact]
    public void ReportsNoFailure_WhileRewindIsRunning()
    {
        var damaged = Given
            .Stopped()
            .WithState(s => s.With(new() { Rewind = RewindState.Failed }))
            .WithSettings(s => s with { UsePgRewind = true });
        Assert.StartsWith("pg_rewind failed", NodeProblem.Describe(damaged), StringComparison.Ordinal);
        Assert.Null(NodeProblem.Describe(damaged.WithJob(new JobSpec.Rewind(new(new("a"), "postgres://a")))));
    }

    [Fact]
    public void KeepsUnreplicatedWalFlag_UntilLeaderTimelineIsReached()
    {
        var former = new DivergenceState().WithPrimaryTimeline(new(1));
        Assert.True(former.WithStreaming(reachedTimeline: null).MayHaveUnreplicatedWal);
        Assert.False(former.WithStreaming((new("a"), new(2))).MayHaveUnreplicatedWal);
        Assert.False(former.WithCheckResult(new(new("a"), new(2), new(2)), hasDiverged: false).MayHaveUnreplicatedWal);
    }

    [Fact]
    public void FormerPrimaryIsUnsafeForReads_OnlyWhileAnotherNodeLeads()
    {
        var former = Given
            .Replica()
            .WithLeader("c")
            .WithState(s => s.With(new() { Rewind = RewindState.CheckDue, MayHaveUnreplicatedWal = true }));
        Assert.True(PublishedState.IsUnsafeForReads(former));
        Assert.Equal(PostgresState.Running, PublishedState.GetState(former));
        Assert.False(PublishedState.IsUnsafeForReads(former.Copy().WithoutLeader()));
        Assert.False(PublishedState.IsUnsafeForReads(former.Copy().Paused()));
        Assert.False(PublishedState.IsUnsafeForReads(former.Copy().InStandbyCluster()));
        Assert.False(
            PublishedState.IsUnsafeForReads(
                Given.Replica().WithLeader("c").WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
            )
        );
    }

    [Fact]
    public void DoublesReplicaCreationBackoff_UpToTenMinutes()
    {
        var waits = Enumerable
            .Range(1, 9)
            .Select(count => ReplicaPlanner.GetRetryTime(AfterFailures(count)) - Given.Now);
        Assert.Equal([10, 20, 40, 80, 160, 320, 600, 600, 600], waits.Select(wait => wait!.Value.TotalSeconds));
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(5, 50)]
    public void RetriesSoon_WhenLastAttemptWasShort(int tookSeconds, int waitSeconds) =>
        Assert.Equal(
            Given.Now + TimeSpan.FromSeconds(waitSeconds),
            ReplicaPlanner.GetRetryTime(AfterFailures(7, tookSeconds))
        );

    /// <summary>Scenario: a disk was full for a while, and then the source crashed during a base backup.</summary>
    [Fact]
    public void DoesNotGrowBackoff_ForAttemptsThatFailedImmediately() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromSeconds(20),
            ReplicaPlanner.GetRetryTime(AfterFailuresLasting([0, 0, 0, 0, 0, 0, 0, 19]))
        );

    /// <summary>Scenario: each base backup crashes the source, so the next attempt fails immediately.</summary>
    [Fact]
    public void KeepsBackoff_AfterAttemptThatFailedImmediately() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromSeconds(80),
            ReplicaPlanner.GetRetryTime(AfterFailuresLasting([3600, 0, 3600, 0, 3600, 0, 3600]))
        );

    [Fact]
    public void WaitsAtLeastCurrentLoopWait() =>
        Assert.Equal(
            TimeSpan.FromSeconds(60),
            AfterFailures(2).State.Server.CreationBackoff.GetDelay(new("a"), TimeSpan.FromSeconds(60))
        );

    [Fact]
    public void RetriesSoon_WhenLeaderChanges() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromSeconds(10),
            ReplicaPlanner.GetRetryTime(Given.From(AfterFailures(7)).WithLeader("c"))
        );

    [Fact]
    public void ResetsBackoff_AfterReinitializeOrSuccess()
    {
        var state = AfterFailures(3).State;
        Assert.Equal(
            0,
            state
                .Apply(new ProcedureStarted(new Reinitialization(FromLeader: false)))
                .Server.CreationBackoff.FailureCount
        );
        Assert.Equal(
            0,
            state
                .Apply(BaseBackupEnded(new JobResult.Started(StartOutcome.Running, "")))
                .Server.CreationBackoff.FailureCount
        );
        Assert.Equal(3, state.Apply(BaseBackupEnded(new JobResult.Canceled())).Server.CreationBackoff.FailureCount);
        var again = Given.EmptyDirectory().WithState(_ => StateAfter.Readings(Given.EmptyDirectory())).Build().State;
        Assert.Equal(
            new ReplicaCreationBackoff(2, new("a"), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(20)),
            again
                .Apply(BaseBackupEnded(new JobResult.Failed("why")))
                .Apply(BaseBackupEnded(new JobResult.Failed("why")))
                .Server.CreationBackoff
        );
    }

    private static IEnumerable<string> ListIds(NodeView view) => NodeProblem.Find(view).Select(finding => finding.Id);

    private static NodeView AfterFailures(int count, int durationSeconds = 3600) =>
        AfterFailuresLasting(Enumerable.Repeat(durationSeconds, count));

    /// <summary>
    /// Returns the view after failed attempts to create the replica. Each number is the duration of one attempt.
    /// </summary>
    private static NodeView AfterFailuresLasting(IEnumerable<int> seconds)
    {
        var loopWait = Given.EmptyDirectory().Build().Settings.LoopWait;
        var backoff = seconds.Aggregate(default(ReplicaCreationBackoff), (before, took) =>
            before.WithFailure(new("a"), TimeSpan.FromSeconds(took), loopWait)
        );
        return Given
            .EmptyDirectory()
            .WithState(s => s.With(new() { RepairFailedAt = Given.Now, CreationBackoff = backoff }));
    }

    private static JobEnded BaseBackupEnded(JobResult result) =>
        new(BaseBackup, result, Given.EmptyDirectory().Build().Settings, Given.Now, TimeSpan.FromSeconds(3));
}
