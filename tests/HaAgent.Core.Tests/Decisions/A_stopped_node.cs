using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Decisions;

public class A_stopped_node
{
    private static readonly DataDirectory.Initialized Crashed = Given.Stopped().Build().Directory()! with
    {
        State = ControlState.InProduction,
        HasStandbySignal = false,
    };

    [Fact]
    public void Starts_as_a_replica_of_the_leader() =>
        Assert.Equal("a", Given.Stopped().MustStart<JobSpec.StartReplica>(ReasonId.StartAsReplica).Follow?.Name.Value);

    /// <summary>The leader's pre_promote script may run for minutes.</summary>
    [Fact]
    public void Waits_for_a_leader_that_is_being_promoted_but_not_for_ever()
    {
        Down(TimeSpan.FromSeconds(19)).MustDecide<Decision.Wait>(ReasonId.RewindCheckDue);
        Down(TimeSpan.FromSeconds(20)).MustStart<JobSpec.StartReplica>(ReasonId.StartAsReplica);

        // A crashed primary may have unreplicated WAL, so it must not serve reads before the divergence check.
        Down(TimeSpan.FromMinutes(5)).Directory(Crashed).MustDecide<Decision.Wait>(ReasonId.RewindCheckDue);

        static Given Down(TimeSpan since) =>
            Given
                .Stopped()
                .Store(c => c with { Members = [Given.Member("a", "replica")] })
                .Settings(s => s with { UsePgRewind = true })
                .State(s => s.With(new() { Rewind = RewindState.CheckDue }))
                .With(view =>
                    view with
                    {
                        Postgres = view.Postgres with { Process = new ServerProcess.None(view.At - since) },
                    }
                );
    }

    [Fact]
    public void That_crashed_as_leader_is_primary_again_before_its_fence_or_not_at_all() // Invariant S2
    {
        var given = Given.Stopped("a").Directory(Crashed).WithLease(TimeSpan.Zero).Polled();
        Assert.Equal(
            given.Build().Authority.FenceAt,
            given.MustStart<JobSpec.StartPrimary>(ReasonId.CrashRestart).NotAfter
        );
    }

    /// <summary>
    /// A volume that is mounted at that moment may hold older data, which must not be promoted with a lock that the
    /// newer data has won.
    /// </summary>
    [Fact]
    public void That_was_to_be_promoted_is_started_again_from_the_same_directory_or_not_at_all()
    {
        var ranFrom = new FileIdentity(1, 2);
        var given = Given
            .Stopped()
            .LeadBy("b")
            .WithLease(TimeSpan.Zero)
            .State(s => s.With(new() { Served = (0, ranFrom) }));
        Assert.Equal(ranFrom, given.MustStart<JobSpec.StartReplica>(ReasonId.StartAsReadOnly).Directory);
    }

    /// <summary>
    /// The server was fenced during the handover because the guard was missing, and this node still holds the lock.
    /// </summary>
    [Fact]
    public void Without_a_guard_tells_with_the_key_how_far_its_hand_over_had_come() =>
        Assert.Equal(
            Given.Here,
            Given
                .Stopped("a")
                .Directory(Crashed)
                .WithLease(TimeSpan.Zero)
                .Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(20) })
                .State(s =>
                    s.With(
                        new()
                        {
                            Operation = Given.Down(
                                new("b"),
                                Given.Here,
                                new(1),
                                Given.Now,
                                released: true,
                                forShutdown: false,
                                []
                            ),
                        }
                    )
                )
                .MustDecide<Decision.ReleaseLease>(ReasonId.NoGuard)
                .FinalPosition
        );

    [Theory]
    [InlineData(1, ReasonId.CrashRestart)]
    [InlineData(2, ReasonId.CrashYield)]
    public void Yields_when_it_dies_again_soon_after_each_start_and_somebody_can_take_over(int times, ReasonId reason)
    {
        NodeView view = Given
            .Stopped("a")
            .Directory(Crashed)
            .WithLease(TimeSpan.Zero)
            .Says("b", 0x5000000)
            .SaysNothing("c");
        for (var i = 0; i < times; i++)
        {
            var started = After.Job(
                view.State,
                view.Settings,
                new JobSpec.StartPrimary(Instant.Never, default, "", default),
                new JobResult.Started(StartOutcome.Running, ""),
                view.At
            );
            view = view with
            {
                State = After.Readings(view with { State = started, At = view.At + TimeSpan.FromMilliseconds(100) }),
            };
        }

        Assert.Equal(reason, Decider.Decide(view).Decision.Reason.Id);
    }

    [Fact]
    public void May_change_its_data_directory_only_with_a_permit_from_a_fresh_view() // Invariants S5, S6
    {
        Assert.True(Asking(Given.Stopped()).MustDecide<Decision.AnswerPermit>(ReasonId.PermitGranted).Granted);
        Assert.False(
            Asking(Given.Stopped().StoreSilent()).MustDecide<Decision.AnswerPermit>(ReasonId.PermitRefused).Granted
        );
        Assert.False(
            Asking(Given.Stopped().NobodyLeads()).MustDecide<Decision.AnswerPermit>(ReasonId.PermitRefused).Granted
        );

        static Given Asking(Given given) =>
            given.Job(
                new JobSpec.Discard(DiscardReason.DivergedTimelines, new(new("a"), "postgres://a:5432/postgres")),
                PermitKind.DiscardDataDirectory
            );
    }

    [Fact]
    public void Without_data_copies_the_member_that_is_tagged_for_it() =>
        Assert.Equal(
            "c",
            Given
                .EmptyDirectory()
                .Store(c =>
                    c with
                    {
                        Members =
                        [
                            Given.Member("a", "primary"),
                            Given.Member("c", "replica") with
                            {
                                Tags = Tags.None with { CloneFrom = true },
                            },
                        ],
                    }
                )
                .MustStart<JobSpec.BaseBackup>(ReasonId.CloneFromReplica)
                .Source!.Name.Value
        );
}

public class A_node_of_another_cluster
{
    [Fact]
    public void Stops_its_server_before_it_ends() =>
        Assert.True(
            Given
                .Stopped()
                .Directory(
                    new DataDirectory.Initialized(
                        "1234567890123456789",
                        ControlState.ShutDown,
                        default,
                        HasStandbySignal: false,
                        HasBackupLabel: false,
                        Unfinished: false
                    )
                )
                .MustDecide<Decision.Exit>(ReasonId.SystemIdMismatch)
                .StopFirst
        );

    [Fact]
    public void Leaves_its_replica_alone_when_the_store_knows_no_cluster() =>
        Assert.False(
            Given
                .Replica()
                .NobodyLeads()
                .Store(c => c with { Initialize = null })
                .MustDecide<Decision.Exit>(ReasonId.RunningAsReplicaWithoutInitialize)
                .StopFirst
        );
}
