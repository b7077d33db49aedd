using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules;

public class StoppedServerRuleTests
{
    private static readonly DataDirectory.Initialized Crashed = Given.Stopped().Build().Directory()! with
    {
        State = ControlState.InProduction,
        HasStandbySignal = false,
    };

    [Fact]
    public void KeepsItsUpstream_WhenRestartedInAPauseWithoutLeader()
    {
        var upstream = new Upstream(new("a"), "postgres://a");
        var restart = new Restart(1, false, null).WithStopped(true);
        var given = Given
            .Stopped()
            .Paused()
            .WithoutLeader()
            .WithState(s =>
                s.With(
                    new()
                    {
                        Procedure = restart,
                        Record = new() { Upstream = upstream },
                    }
                )
            );

        Assert.Equal(upstream, given.AssertStartsJob<JobSpec.StartReplica>(ReasonId.RestartStarting).Follow);
    }

    [Fact]
    public void StartsAsReplicaOfLeader() =>
        Assert.Equal(
            "a",
            Given.Stopped().AssertStartsJob<JobSpec.StartReplica>(ReasonId.StartAsReplica).Follow?.Name.Value
        );

    /// <summary>
    /// The leader's <c>pre_promote</c> script may run for minutes, so a stopped replica does not wait indefinitely for
    /// its divergence check.
    /// </summary>
    [Fact]
    public void WaitsLimitedTime_WhenLeaderIsBeingPromoted()
    {
        StoppedFor(TimeSpan.FromSeconds(19)).AssertDecision<Decision.Wait>(ReasonId.CheckingDivergence);
        StoppedFor(TimeSpan.FromSeconds(20)).AssertStartsJob<JobSpec.StartReplica>(ReasonId.StartAsReplica);

        // A crashed primary may have unreplicated WAL, so it must not serve reads before the divergence check.
        StoppedFor(TimeSpan.FromMinutes(5))
            .WithDirectory(Crashed)
            .AssertDecision<Decision.Wait>(ReasonId.CheckingDivergence);

        static Given StoppedFor(TimeSpan duration) =>
            Given
                .Stopped()
                .WithCluster(c => c with { Members = [Given.CreateMember("a", PostgresRole.Replica)] })
                .WithSettings(s => s with { UsePgRewind = true })
                .WithState(s => s.With(new() { Rewind = RewindState.CheckDue }))
                .With(view =>
                    view with
                    {
                        Postgres = view.Postgres with { Process = new ServerProcess.None(view.At - duration) },
                    }
                );
    }

    [Fact]
    public void LimitsPrimaryStartToFencingDeadline() // Invariant S2
    {
        var given = Given.Stopped("a").WithDirectory(Crashed).WithLease(TimeSpan.Zero).WithAllPeersPolled();
        Assert.Equal(
            given.Build().Authority.FenceAt,
            given.AssertStartsJob<JobSpec.StartPrimary>(ReasonId.RestartAfterCrash).Deadline
        );
    }

    /// <summary>
    /// A volume that is mounted while the server is down may hold older data. That data must not be promoted under a
    /// lock that was acquired with the newer data.
    /// </summary>
    [Fact]
    public void RestartsLockHolderOnlyFromSameDirectory()
    {
        var ranFrom = new FileIdentity(1, 2);
        var given = Given
            .Stopped()
            .WithLeader("b")
            .WithLease(TimeSpan.Zero)
            .WithState(s => s.With(new() { LastPostmaster = (0, ranFrom) }));
        Assert.Equal(ranFrom, given.AssertStartsJob<JobSpec.StartReplica>(ReasonId.StartAsReadOnly).Directory);
    }

    /// <summary>
    /// The server was fenced during a handover because the lease guard was missing, and this node still holds the lock.
    /// </summary>
    [Fact]
    public void PublishesFinalLsn_WhenReleasingWithoutWatchdog() =>
        Assert.Equal(
            Given.DefaultLsn,
            Given
                .Stopped("a")
                .WithDirectory(Crashed)
                .WithLease(TimeSpan.Zero)
                .WithoutWatchdog()
                .WithState(s =>
                    s.With(
                        new()
                        {
                            Procedure = Given.StoppedSwitchover(
                                new("b"),
                                Given.DefaultLsn,
                                new(1),
                                Given.Now,
                                released: true,
                                forShutdown: false,
                                []
                            ),
                        }
                    )
                )
                .AssertDecision<Decision.ReleaseLock>(ReasonId.WatchdogUnusable)
                .FinalPosition
        );

    [Theory]
    [InlineData(1, ReasonId.RestartAfterCrash)]
    [InlineData(2, ReasonId.FailoverAfterCrash)]
    public void FailsOver_WhenPrimaryKeepsCrashing(int crashCount, ReasonId reason)
    {
        NodeView view = Given
            .Stopped("a")
            .WithDirectory(Crashed)
            .WithLease(TimeSpan.Zero)
            .WithPeer("b", 0x5000000)
            .WithUnreachablePeer("c");
        for (var i = 0; i < crashCount; i++)
        {
            var started = StateAfter.Job(
                view.State,
                view.Settings,
                new JobSpec.StartPrimary(Instant.Never, default, "", default),
                new JobResult.Started(StartOutcome.Running, ""),
                view.At
            );
            view = view with
            {
                State = StateAfter.Readings(
                    view with
                    {
                        State = started,
                        At = view.At + TimeSpan.FromMilliseconds(100),
                    }
                ),
            };
        }

        Assert.Equal(reason, Decider.Decide(view).Decision.Reason.Id);
    }

    [Fact]
    public void GrantsPermissionToDiscardData_OnlyWithRunningPrimaryInDcs() // Invariants S5, S6
    {
        Assert.True(
            AwaitingPermission(Given.Stopped())
                .AssertDecision<Decision.RespondToPermissionRequest>(ReasonId.PermissionGranted)
                .IsGranted
        );
        Assert.False(
            AwaitingPermission(Given.Stopped().WithDcsUnavailable())
                .AssertDecision<Decision.RespondToPermissionRequest>(ReasonId.PermissionDenied)
                .IsGranted
        );
        Assert.False(
            AwaitingPermission(Given.Stopped().WithoutLeader())
                .AssertDecision<Decision.RespondToPermissionRequest>(ReasonId.PermissionDenied)
                .IsGranted
        );

        static Given AwaitingPermission(Given given) =>
            given.WithJob(
                new JobSpec.Discard(DiscardReason.DivergedTimelines, new(new("a"), "postgres://a:5432/postgres")),
                awaitsPermission: true
            );
    }

    [Fact]
    public void CreatesReplicaFromCloneFromMember() =>
        Assert.Equal(
            "c",
            Given
                .EmptyDirectory()
                .WithCluster(c =>
                    c with
                    {
                        Members =
                        [
                            Given.CreateMember("a", PostgresRole.Primary),
                            Given.CreateMember("c", PostgresRole.Replica) with
                            {
                                Tags = Tags.None with { CloneFrom = true },
                                ReplicationState = ReplicationState.Streaming,
                            },
                        ],
                    }
                )
                .AssertStartsJob<JobSpec.BaseBackup>(ReasonId.CloneFromReplica)
                .Source!.Name.Value
        );
}
