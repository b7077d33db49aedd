using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Decisions;

/// <summary>
/// Checks the invariants of docs/invariants.md, and that the rules are pure, on thousands of random views.
/// </summary>
public class Laws
{
    /// <summary>This fails if a rule compares references, or depends on anything other than the view.</summary>
    [Fact]
    public void Every_view_has_a_decision_and_an_equal_one_has_the_same() =>
        ForMany(
            (seed, view) =>
            {
                var (first, second) = (Decider.Decide(view), Decider.Decide(Equal(view)));
                if (first != second && first.ToString() != second.ToString()) // Arrays compare by reference.
                {
                    Assert.Fail($"seed {seed}: {first}, then {second}");
                }
            }
        );

    [Fact]
    public void A_silent_store_never_makes_anyone_promote_or_race() => // Invariants S3, S6
        ForMany(
            (seed, view) =>
            {
                var decision = Decider.Decide(view with { Dcs = new DcsReading.Silent(DcsFailure.TimedOut) }).Decision;
                Assert.False(
                    decision is Decision.RaceForLease or Decision.TakeLease or Decision.CreateInitialize
                        || (decision is Decision.StartJob { Job: JobSpec.Promote } && !Holds(view)),
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void Nobody_promotes_or_starts_writable_without_holding_the_lease() // Invariant S3
    {
        var (promotions, starts) = (0, 0);
        ForMany(
            (seed, view) =>
            {
                if (
                    Decider.Decide(view).Decision is Decision.StartJob
                    {
                        Job: JobSpec.Promote or JobSpec.StartPrimary
                    } start
                )
                {
                    Assert.True(Holds(view), $"seed {seed}: {start}");
                    var notAfter = start.Job is JobSpec.Promote promote
                        ? promote.NotAfter
                        : ((JobSpec.StartPrimary)start.Job).NotAfter;
                    Assert.True(notAfter <= view.State.Leadership.Authority.GuardAt, $"seed {seed}: {start}");
                    (promotions, starts) =
                        start.Job is JobSpec.Promote ? (promotions + 1, starts) : (promotions, starts + 1);
                }
            }
        );
        Assert.True(
            promotions > 30 && starts > 30,
            $"Too few cases were checked: {promotions} promotions and {starts} starts"
        );
    }

    [Fact]
    public void Only_a_manual_failover_makes_data_writable_that_went_back() =>
        ForMany(
            (seed, view) =>
            {
                var behind = view with { State = view.State.With(new() { BehindAt = new(new(1), Given.Here) }) };
                if (
                    Decider.Decide(behind).Decision is Decision.StartJob
                    {
                        Job: JobSpec.Promote or JobSpec.StartPrimary
                    } start
                )
                {
                    var isForced =
                        Eligibility.IsForced(view) || view.State.Leadership.Origin == LockOrigin.ManualFailover;
                    Assert.True(isForced && start.Job is JobSpec.Promote, $"seed {seed}: {start}");
                }
            }
        );

    [Fact]
    public void Newer_history_is_rewound_or_removed_only_on_request() =>
        ForMany(
            (seed, view) =>
            {
                var newer = view with { State = view.State.With(new() { Record = new() { HasNewerHistory = true } }) };
                var job = (Decider.Decide(newer).Decision as Decision.StartJob)?.Job;
                Assert.False(
                    job
                        is JobSpec.Rewind
                            or JobSpec.Discard
                            {
                                Reason: DiscardReason.DivergedTimelines or DiscardReason.RewindFailed
                            },
                    $"seed {seed}: {job}"
                );
            }
        );

    [Fact]
    public void Outside_pause_a_writable_server_whose_authority_has_run_out_is_always_fenced() => // Invariant S2
        ForMany(
            (seed, view) =>
            {
                var bare = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(new() { Fencing = false, Operation = null }),
                };
                if (
                    bare.Postgres is { IsRunning: true, InRecovery: false }
                    && bare.State.Leadership.Authority is not NodeAuthority.Bootstrap
                    && bare.State.Leadership.Authority.HasRunOut(bare.At)
                )
                {
                    var ruled = Decider.Decide(bare);
                    Assert.True(ruled.Decision is Decision.Fence, $"seed {seed}: {ruled}");
                }
            }
        );

    [Fact]
    public void After_the_guard_has_fired_nothing_is_renewed_acquired_or_made_writable() => // Invariant S1
        ForMany(
            (seed, view) =>
            {
                var decision = Decider.Decide(view with { Guard = view.Guard with { Fired = true } }).Decision;
                Assert.False(
                    decision
                        is Decision.RenewLease
                            or Decision.RaceForLease
                            or Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void Without_a_guard_nothing_becomes_writable_outside_pause() => // Invariant S1
        ForMany(
            (seed, view) =>
            {
                var bare = view with
                {
                    Settings = view.Settings with { Pause = false },
                    // During an operation, the job runner enforces this.
                    State = view.State.With(new() { Operation = null }),
                    Guard = GuardReading.Watching with { MissingSince = view.At },
                };
                var decision = Decider.Decide(bare).Decision;
                Assert.False(
                    decision is Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    [Fact]
    public void Who_has_promised_to_lead_nowhere_takes_no_key_and_makes_nothing_writable() => // Invariant S1
        ForMany(
            (seed, view) =>
            {
                var bound = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(
                        new()
                        {
                            // A promise is made only without write authority.
                            Authority = new NodeAuthority.None(),
                            Operation = null,
                            Promise = new(new("a"), view.At, view.At + TimeSpan.FromSeconds(10)),
                        }
                    ),
                };
                var decision = Decider.Decide(bound).Decision;
                Assert.False(
                    decision
                        is Decision.RenewLease
                            or Decision.RaceForLease
                            or Decision.TakeLease
                            or Decision.CreateInitialize
                            or Decision.StartJob { Job: JobSpec.Promote or JobSpec.StartPrimary },
                    $"seed {seed}: {decision}"
                );
            }
        );

    /// <summary>A writable server would be a second primary next to the remote one.</summary>
    [Fact]
    public void No_server_of_a_standby_cluster_is_made_writable() => // Invariant S1
        ForMany(
            (seed, view) =>
            {
                var following = view with { Settings = view.Settings with { Standby = new("10.9.9.9:5432", null) } };
                var decision = Decider.Decide(following).Decision;
                Assert.False(decision is Decision.StartJob { Job.MakesWritable: true }, $"seed {seed}: {decision}");
            }
        );

    [Fact]
    public void Another_leader_always_fences_a_writable_server() => // Invariant S1
        ForMany(
            (seed, view) =>
            {
                var bare = view with
                {
                    Settings = view.Settings with { Pause = false },
                    State = view.State.With(new() { Fencing = false, Operation = null }),
                };
                if (
                    bare.Postgres is { IsRunning: true, InRecovery: false }
                    && bare.State.Leadership.Authority is not NodeAuthority.Bootstrap
                    // A rollback of the DCS brings back old leader keys.
                    && bare.State.Leadership.ReclaimUntil is null
                    && bare.Cluster is { Leader: { } leader }
                    && leader.Name != bare.Self
                )
                {
                    Assert.True(Decider.Decide(bare).Decision is Decision.Fence, $"seed {seed}");
                }
            }
        );

    [Fact]
    public void Nothing_is_started_from_a_data_directory_that_is_not_whole() => // Invariant S4
        ForMany(
            (seed, view) =>
            {
                // In that case, the start job enforces the invariant.
                var isEndingInSwitchover = view.State is { ShutdownRequested: true, Operation: Switchover };
                if (
                    view.Postgres.Directory is DataDirectory.Initialized { Damaged: true }
                    && !view.Postgres.IsRunning
                    && !isEndingInSwitchover
                )
                {
                    var decision = Decider.Decide(view).Decision;
                    Assert.False(
                        decision is Decision.StartJob { Job: JobSpec.StartPrimary or JobSpec.StartReplica },
                        $"seed {seed}: {decision}"
                    );
                }
            }
        );

    [Fact]
    public void No_data_directory_is_touched_unless_another_node_is_the_known_running_primary() => // Invariant S5
        ForMany(
            (seed, view) =>
            {
                if (
                    Decider.Decide(view).Decision is Decision.StartJob
                    {
                        Job: JobSpec.Rewind or JobSpec.Discard { Reason: not DiscardReason.CreationFailed }
                    }
                )
                {
                    var leader = view.Cluster?.LeaderMember;
                    Assert.True(
                        view.Settings.Standby is not null // The job queries the remote primary itself.
                            || (leader is { IsPrimaryByRole: true, IsRunning: true } && leader.Name != view.Self),
                        $"seed {seed}"
                    );
                }
            }
        );

    [Fact]
    public void A_data_directory_may_be_touched_only_under_a_known_running_primary_of_this_cluster() => // Invariant S5
        ForMany(
            (seed, view) =>
            {
                if (Decider.Decide(view).Decision is Decision.AnswerPermit { Granted: true })
                {
                    Assert.True(
                        view.Cluster is { } cluster
                            && (
                                view.Settings.Standby is not null
                                || (
                                    cluster.LeaderMember is { IsPrimaryByRole: true, IsRunning: true } leader
                                    && leader.Name != view.Self
                                )
                            )
                            && view.Postgres.Directory is DataDirectory.Initialized own
                            && own.SystemIdentifier == cluster.Initialize,
                        $"seed {seed}"
                    );
                }
            }
        );

    [Fact]
    public void A_running_server_s_data_directory_is_never_rewound_or_removed_whether_it_answers_or_not() =>
        ForMany(
            (seed, view) =>
            {
                if (view.Postgres.IsRunning)
                {
                    Assert.False(
                        Decider.Decide(view).Decision is Decision.StartJob { Job: JobSpec.Rewind or JobSpec.Discard },
                        $"seed {seed}"
                    );
                }
            }
        );

    [Fact]
    public void Who_is_no_synchronous_standby_takes_the_key_only_when_an_operator_insists() => // Invariant S4
        ForMany(
            (seed, view) =>
            {
                if (
                    view.Cluster is { } cluster
                    && view.Postgres.InRecovery == true
                    && !(view.RequestNamesMe() && cluster.Failover.Leader.IsNobody)
                )
                {
                    var others = new SyncState(new("x"), Quorum: 0, ["y"], new(7));
                    var asking = view with
                    {
                        Settings = view.Settings with
                        {
                            Sync = new(SyncMode.On, IsStrict: false, NodeCount: 1, MaximumLag: null),
                        },
                        Dcs = new DcsReading.Answered(cluster with { Sync = others }, view.At),
                    };
                    var decision = Decider.Decide(asking).Decision;
                    Assert.False(decision is Decision.RaceForLease, $"seed {seed}: {decision}");
                }
            }
        );

    [Fact]
    public void Of_the_replicas_that_are_left_one_races_whatever_their_positions_and_priorities() // Invariant L1
    {
        for (var seed = 0; seed < 20_000; seed++)
        {
            var random = new Random(seed);
            var (b, c) = (Some(random), Some(random));
            Assert.True(Races("b", b, "c", c) || Races("c", c, "b", b), $"seed {seed}: b {b}, c {c}");
        }

        static (ulong Position, int Priority, bool Paused) Some(Random random) =>
            (Given.Here.Value - (ulong)random.Next(4), random.Next(1, 4), random.Next(3) == 0);

        static bool Races(
            string self,
            (ulong Position, int Priority, bool Paused) own,
            string other,
            (ulong Position, int Priority, bool Paused) theirs
        ) =>
            Decider
                .Decide(
                    Given
                        .Replica(self)
                        .Running(inRecovery: true, own.Position)
                        .ReplayPaused(own.Paused)
                        .Tags(t => t with { FailoverPriority = own.Priority })
                        .Loss()
                        .SaysNothing("a")
                        .Says(
                            other,
                            theirs.Position,
                            tags: t => t with { FailoverPriority = theirs.Priority },
                            paused: theirs.Paused
                        )
                )
                .Decision is Decision.RaceForLease;
    }

    private static bool Holds(NodeView view) =>
        view.State.Leadership.Authority is NodeAuthority.Lease lease && !lease.HasRunOut(view.At);

    /// <summary>Returns a deep copy, so that the readings share no object with the state.</summary>
    private static NodeView Equal(NodeView view) =>
        view with
        {
            Dcs = view.Dcs is DcsReading.Answered reading
                ? reading with
                {
                    Cluster = CopyCluster(reading.Cluster),
                }
                : view.Dcs,
            Postgres = view.Postgres with
            {
                Directory = view.Postgres.Directory with { },
                Process = view.Postgres.Process with { },
                Sql = view.Postgres.Sql with { },
            },
            State = view.State with { },
            Requests = [.. view.Requests.Select(request => request with { })],
        };

    private static ClusterState CopyCluster(ClusterState cluster) =>
        cluster with
        {
            Leader = cluster.Leader is { } leader ? leader with { } : null,
            Members = [.. cluster.Members.Select(member => member with { })],
            History = cluster.History?.Select(line => line with { }).ToImmutableArray(),
        };

    private static void ForMany(Action<int, NodeView> law)
    {
        for (var seed = 0; seed < AnyView.Many.Count; seed++)
        {
            law(seed, AnyView.Many[seed]);
        }
    }
}
