using HaAgent.Core.Node;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Election;
using HaAgent.Core.State.Lease;
using HaAgent.Core.State.Promotion;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>
/// Generates random views, the input of the decision rules, for the invariant tests. Each view starts as a rule example
/// or a prepared situation. Individual values are then changed at random, so that unusual combinations also occur.
/// </summary>
internal static class RandomViews
{
    private static readonly Lazy<NodeView[]> Cache = new(() =>
        [.. Enumerable.Range(0, 20_000).Select(seed => Create(new Random(seed)))]
    );

    /// <summary>The views that all tests share. The index of each view is its seed.</summary>
    public static IReadOnlyList<NodeView> All => Cache.Value;

    /// <summary>
    /// Prepared situations. Each needs a specific combination of values, which independent random changes would rarely
    /// produce.
    /// </summary>
    private static readonly Func<string, Random, Given>[] Situations =
    [
        (self, _) => Given.Primary(self),
        (self, _) => Given.Replica(self),
        (self, _) => Given.Stopped(self),
        (self, _) => Given.EmptyDirectory(self),
        (self, random) =>
            Given.Replica(self).WithLease(RandomOffset(random, 10)).WithLeader(self).WithReservedTimeline(),
        (self, _) =>
            Given
                .Replica(self)
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithPeer("b", 0x5000000)
                .WithPeer("c", 0x5000000),
        (_, _) =>
            Given
                .Replica("b")
                .WithLeaderLost()
                .WithUnreachablePeer("a")
                .WithUnreachablePeer("c", PeerFailure.TlsFailed),
        (_, _) => LogicalSlotExamples.Primary(b: false, c: true).WithFailoverRequest("a", "b"),
        SynchronousElection,
        CrashedLeader,
        StartingPrimary,
        (_, _) => PrimaryAndPauseExamples.RecoveringBesidePrimary(),
        (_, _) =>
            Given
                .Primary()
                .Paused()
                .StartingUp()
                .WithAuthority(new WriteAuthority.None())
                .WithLeaderLost(LockEndCause.Released)
                .WithState(s => s.With(new() { RenewAt = default, LocalRole = LocalRole.Unknown })),
        (_, random) => FormerPrimary(random),
        AboutToPromote,
        (_, random) => HandingOver(random),
        (_, _) => BehindReleasedLeader(),
        NewCluster,
        (self, random) => WithRandomRewindState(Given.Replica(self).StartingUp(), random),
        (_, random) => WithRandomRewindState(Given.Replica("b"), random),
        (_, _) =>
            Given
                .Primary("a")
                .WithFailoverRequest("a", "b")
                .WithPeer("b", 0x5000000)
                .WithState(s => s.With(new() { AttemptedRequestVersion = default })),
        (_, random) =>
            Given
                .Primary("a")
                .WithCluster(c =>
                    c with
                    {
                        Failover = new(new("a"), new("b"), Given.Today + RandomOffset(random, 30), new(99)),
                    }
                ),
    ];

    public static NodeView Create(Random random)
    {
        var self = Pick(random, "a", "b", "c");
        var given =
            random.Next(2) == 0
                ? Given.From(Pick(random, RuleTests.Examples).View)
                : Pick(random, Situations)(self, random);

        // Leave one view in six unchanged, as well as those without the DCS snapshot that the changes below need.
        if (random.Next(6) == 0 || given.Build().Cluster is null)
        {
            return given;
        }

        ChangeLeadership(given, random);

        // Stop here for a third of the views. After the remaining changes, hardly any view would lead to a promotion.
        if (random.Next(3) == 0)
        {
            return given;
        }

        ChangeSettings(given, random);
        ChangeProcedure(given, random);
        ChangeActivity(given, random);
        ChangePeers(given, random);
        Maybe(random, 10, () => given.WithGuard(g => g with { HasFired = true, IsServerGone = random.Next(2) == 0 }));
        Maybe(random, 10, () => given.WithGuard(g => g with { MissingSince = Given.Now - RandomOffset(random, 40) }));
        ChangeDirectory(given, random);
        ChangeNodeState(given, random);
        ChangeDcs(given, random);
        Maybe(random, 6, () => given.WithDcsUnavailable());
        Maybe(random, 3, () => given.ReplayPaused());
        Maybe(random, 20, () => given.WithFailsafePromise(RandomOffset(random, 20)));
        Maybe(random, 30, () => given.WithState(s => s.With(new() { IsUnlisted = true })));
        Maybe(random, 30, () => given.WithState(s => s.With(new() { IsNameTaken = true })));
        Maybe(random, 30, () => given.WithoutWatchdog());
        return random.Next(100) == 0 ? WaitingForArchiver(random) : given;
    }

    private static void ChangeLeadership(Given given, Random random)
    {
        Maybe(random, 3, () => given.WithLeader(Pick(random, "a", "b", "c", "x")));
        Maybe(random, 3, () => given.WithoutLeader());
        Maybe(random, 12, () => given.InStandbyCluster());
        Maybe(random, 4, () =>
            given.WithLeaderLost(
                Pick(random, LockEndCause.Expired, LockEndCause.Released, LockEndCause.Unknown),
                random.Next(2) == 0
            )
        );
        Maybe(random, 3, () => given.WithAuthority(RandomAuthority(random)));
        Maybe(random, 3, () => given.WithState(s => s.With(new() { RenewAt = Given.Now + RandomOffset(random, 20) })));
        Maybe(random, 6, () => given.Paused());
        Maybe(random, 4, () => given.WithFailoverRequest(Pick(random, "", "a", "b"), Pick(random, "", "a", "b", "c")));
    }

    private static void ChangeSettings(Given given, Random random)
    {
        Maybe(random, 3, () =>
            given.WithState(s => s.With(new() { Rewind = Pick(random, Enum.GetValues<RewindState>()) }))
        );
        Maybe(random, 3, () => given.WithSettings(s => s with { UsePgRewind = true }));
        Maybe(random, 5, () => given.WithSettings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true }));
        Maybe(random, 6, () => given.WithSettings(s => s with { PrimaryStartTimeout = TimeSpan.Zero }));
        Maybe(random, 8, () => given.WithTags(t => t with { NoFailover = true }));
    }

    private static void ChangeProcedure(Given given, Random random)
    {
        Maybe(random, 8, () => given.WithState(s => s.With(new() { IsShutdownRequested = true })));
        Maybe(random, 8, () => SetProcedure(new Bootstrap().WithStep(Pick(random, Enum.GetValues<BootstrapStep>()))));
        Maybe(random, 8, () => SetProcedure(RandomHandover(random)));
        Maybe(random, 8, () =>
            SetProcedure(new Switchover(default, ForShutdown: false).WithStep(SwitchoverStep.StopFailed))
        );

        void SetProcedure(Procedure procedure) => given.WithState(s => s.With(new() { Procedure = procedure }));
    }

    private static Switchover RandomHandover(Random random) =>
        Given.StoppedSwitchover(
            new(Pick(random, "", "b")),
            new(0x5000001),
            new(1),
            Given.Now - RandomOffset(random, 8),
            released: random.Next(2) == 0,
            forShutdown: random.Next(2) == 0,
            []
        );

    private static void ChangeActivity(Given given, Random random)
    {
        Maybe(random, 8, () =>
            given.WithState(s => s.With(new() { LocalRole = Pick(random, Enum.GetValues<LocalRole>()) }))
        );
        Maybe(random, 8, () => given.WithState(s => s.With(new() { IsBeingFenced = true })));
        Maybe(random, 10, () =>
            given.WithState(s => s.With(new() { PollingSince = Given.Now - RandomOffset(random, 4) }))
        );
        Maybe(random, 6, () => SetRecentStart(given, random));
        Maybe(random, 6, () => given.NotResponding());
        Maybe(random, 6, () => given.StartingUp());
        Maybe(random, 10, () =>
            given.WithCluster(c => c with { Initialize = Pick(random, null, "", "1234567890123") })
        );
        Maybe(random, 8, () =>
            given.WithRestRequest(new OperatorRequest.Switchover(new("a"), new(Pick(random, "", "b", "z"))))
        );
        Maybe(random, 6, () => given.WithRestRequest(RandomRequest(random)));
        Maybe(random, 6, () => given.WithJob(RandomJob(random), Pick(random, false, true)));
    }

    private static void ChangePeers(Given given, Random random)
    {
        foreach (var peer in (string[])["a", "b", "c"])
        {
            var priority = random.Next(1, 4);
            Tags WithPriority(Tags tags) => tags with { FailoverPriority = priority };
            Maybe(random, 2, () =>
                given.WithPeer(peer, (ulong)(0x5000000 + random.Next(-2, 3)), random.Next(4) > 0, WithPriority)
            );
            Maybe(random, 4, () => given.WithUnreachablePeer(peer, Pick(random, Enum.GetValues<PeerFailure>())));
        }
    }

    private static Given SynchronousElection(string self, Random random) =>
        Given
            .Replica(self)
            .WithSyncStandbys(random.Next(2), "b", "c")
            .WithLeaderLost()
            .WithUnreachablePeer("a")
            .WithPeer("b", 0x5000000)
            .WithUnreachablePeer("c");

    private static Given StartingPrimary(string self, Random random) =>
        Given
            .Primary(self)
            .StartingUp()
            .WithState(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(random.Next(600)) }));

    private static Given BehindReleasedLeader() =>
        Given
            .Replica("c")
            .Running(inRecovery: true, 0x4FFFFFF)
            .WithLeaderLost(LockEndCause.Released)
            .WithPeer("b", 0x4FFFFFE)
            .WithUnreachablePeer("a");

    private static Given NewCluster(string self, Random random) =>
        Given
            .EmptyDirectory(self)
            .WithoutLeader()
            .WithCluster(c => c with { Initialize = null, Members = [.. c.Members.Where(_ => random.Next(3) == 0)] });

    /// <summary>Builds a leader whose primary has crashed, with or without the conditions for a failover.</summary>
    private static Given CrashedLeader(string self, Random random)
    {
        var given = Given
            .Stopped(self)
            .WithLease(RandomOffset(random, 10))
            .WithLeader(self)
            .WithSettings(s =>
                s with
                {
                    PrimaryStartTimeout = random.Next(2) == 0 ? TimeSpan.Zero : s.PrimaryStartTimeout,
                }
            )
            .WithState(s =>
                s.With(new() { PollingSince = random.Next(2) == 0 ? Given.Now - RandomOffset(random, 4) : null })
            );
        UpdateDirectory(given, d => d with { State = ControlState.InProduction, HasStandbySignal = false });
        Maybe(random, 2, () => given.WithAllPeersPolled());
        return given;
    }

    /// <summary>Builds a replica that holds the lock and has not been promoted yet.</summary>
    private static Given AboutToPromote(string self, Random random)
    {
        var given = Given
            .Replica(self)
            .WithLease(RandomOffset(random, 15) + TimeSpan.FromSeconds(15))
            .WithLeader(self)
            .WithState(s =>
                s.With(
                    new()
                    {
                        RenewAt = Given.Now + RandomOffset(random, 5),
                        Promotion = Pick(random, Enum.GetValues<PromotionStep>()),
                    }
                )
            );
        Maybe(random, 3, () => given.WithPrePromoteScript());
        Maybe(random, 2, () => given.WithReservedTimeline());
        Maybe(random, 3, () => given.Paused());
        Maybe(random, 2, () => given.WithFailoverRequest("", self));
        return given;
    }

    /// <summary>Builds a stopped former primary whose successor is on a newer timeline.</summary>
    private static Given FormerPrimary(Random random)
    {
        var given = Given
            .Stopped("b")
            .WithSettings(s => s with { UsePgRewind = true })
            .WithState(s => s.With(new() { Rewind = Pick(random, RewindState.CheckDue, RewindState.Needed) }))
            .WithCluster(c =>
                c with
                {
                    Members =
                    [
                        .. c.Members.Select(m =>
                            m with
                            {
                                Timeline = new(2),
                                CheckpointAfterPromote = random.Next(3) > 0,
                            }
                        ),
                    ],
                }
            );
        UpdateDirectory(given, d =>
            d with
            {
                State = Pick(random, ControlState.InProduction, ControlState.ShutDown),
                HasStandbySignal = false,
            }
        );
        return given;
    }

    private static Given WithRandomRewindState(Given given, Random random) =>
        given
            .WithSettings(s => s with { UsePgRewind = true })
            .WithState(s => s.With(new() { Rewind = Pick(random, Enum.GetValues<RewindState>()) }));

    /// <summary>
    /// Builds a primary that has shut down for a handover. The postmaster may still exist, and the agent may be
    /// exiting.
    /// </summary>
    private static Given HandingOver(Random random)
    {
        var given = (random.Next(3) == 0 ? Given.Primary("a") : Given.Stopped("a"))
            .WithLease(RandomOffset(random, 30))
            .WithState(s =>
                s.With(
                    new()
                    {
                        Procedure = Given.StoppedSwitchover(
                            new(Pick(random, "", "b", "b")),
                            new(0x5000001),
                            new(1),
                            Given.Now - RandomOffset(random, 8),
                            released: false,
                            forShutdown: random.Next(4) == 0,
                            []
                        ),
                        IsShutdownRequested = random.Next(3) == 0,
                    }
                )
            )
            .WithGuard(g =>
                g with
                {
                    MissingSince = random.Next(2) == 0 ? Given.Now - RandomOffset(random, 40) : null,
                }
            );
        Maybe(random, 3, () => given.WithPeer("b", 0x5000001));
        Maybe(random, 4, () => given.WithAuthority(new WriteAuthority.None()));
        return given;
    }

    /// <summary>
    /// Builds an exiting agent that is waiting for the archiver. In half of the views, the handover candidate has
    /// already reported its LSN.
    /// </summary>
    private static Given WaitingForArchiver(Random random)
    {
        var given = Given
            .Primary("a")
            .WithLease(RandomOffset(random, 30))
            .WithJob(new JobSpec.Stop("shutdown", IsCheckpointComplete: true))
            .WithState(s =>
                s.With(
                    new()
                    {
                        Procedure = Given.StoppedSwitchover(
                            new("b"),
                            new(0x5000001),
                            new(1),
                            Given.Now - RandomOffset(random, 8),
                            released: false,
                            forShutdown: true,
                            []
                        ),
                        IsShutdownRequested = true,
                    }
                )
            );
        Maybe(random, 2, () => given.WithPeer("b", (ulong)(0x5000000 + random.Next(3))));
        return given;
    }

    private static void SetRecentStart(Given given, Random random) =>
        given.With(view =>
            view.Postgres is { Process: ServerProcess.Running running, Sql: SqlReading.Answered sql }
                ? view with
                {
                    Postgres = view.Postgres with
                    {
                        Process = running with { Since = view.At - TimeSpan.FromSeconds(random.Next(20)) },
                        Sql = sql with { QueriedAt = view.At - TimeSpan.FromMilliseconds(random.Next(1000)) },
                    },
                }
                : view
        );

    private static void ChangeDirectory(Given given, Random random)
    {
        Maybe(random, 12, () =>
            given.WithDirectory(
                Pick<DataDirectory>(
                    random,
                    new DataDirectory.Empty(),
                    new DataDirectory.Unreadable("no such device"),
                    new DataDirectory.Foreign("no control file")
                )
            )
        );
        Maybe(random, 4, () =>
            UpdateDirectory(given, d => d with { State = Pick(random, Enum.GetValues<ControlState>()) })
        );
        Maybe(random, 4, () => UpdateDirectory(given, d => d with { HasStandbySignal = !d.HasStandbySignal }));
        Maybe(random, 15, () => UpdateDirectory(given, d => d with { IsUnfinished = true }));
        Maybe(random, 15, () => UpdateDirectory(given, d => d with { IsDamaged = true }));
        Maybe(random, 8, () =>
            given.With(view =>
                view.Postgres.Sql is SqlReading.Answered sql
                    ? view with
                    {
                        Postgres = view.Postgres with
                        {
                            Sql = sql with { Received = default, Replayed = default, Flushed = default },
                        },
                    }
                    : view
            )
        );
    }

    private static void ChangeNodeState(Given given, Random random)
    {
        Maybe(random, 10, () =>
            given.WithState(s => s.With(new() { PendingDcsRequest = Pick(random, Enum.GetValues<DcsRequest>()) }))
        );
        Maybe(random, 8, () =>
            given.WithState(s => s.With(new() { RepairFailedAt = Given.Now - RandomOffset(random, 20) }))
        );
        Maybe(random, 8, () =>
            given.WithState(s =>
                s.With(new() { LastStartFailure = new(Given.Now - RandomOffset(random, 20), "no space left") })
            )
        );
        Maybe(random, 8, () =>
            given.WithState(s => s.With(new() { StartingSince = Given.Now - RandomOffset(random, 400) }))
        );
        Maybe(random, 8, () =>
            given.WithState(s => s.With(new() { AbstainUntil = Given.Now + RandomOffset(random, 20) }))
        );
        Maybe(random, 10, () => given.WithState(s => s.With(new() { IsPromotionIssued = true })));
        Maybe(random, 10, () =>
            given.WithState(s => s.With(new() { Promotion = Pick(random, Enum.GetValues<PromotionStep>()) }))
        );
        Maybe(random, 10, () => given.WithState(s => s.With(new() { IsDirectoryReplaced = true })));
        Maybe(random, 8, () => given.WithState(s => s.With(new() { WasFencedDuringDcsOutage = true })));
        Maybe(random, 6, () => given.WithState(s => s.With(new() { InitializeVersionAtStart = DcsVersion.Absent })));
        Maybe(random, 4, () => given.WithState(s => s.With(new() { HasJoined = true })));
        Maybe(random, 3, () => given.WithState(s => s.With(new() { RegisteredSince = default(Instant) })));
        Maybe(random, 4, () => given.WithState(s => s.With(new() { AttemptedRequestVersion = new(99) })));
        Maybe(random, 8, () => given.WithTags(t => t with { FailoverPriority = random.Next(1, 4) }));
        Maybe(random, 8, () => given.WithSettings(s => s with { CheckTimeline = true }));
        Maybe(random, 10, () => given.WithSettings(s => s with { CanBootstrap = false }));
        Maybe(random, 4, () => given.WithPrePromoteScript());
        Maybe(random, 30, () => given.WithRestRequest(new OperatorRequest.Reload()));
        Maybe(random, 6, () =>
            given.WithState(s =>
                s.With(new() { Procedure = new Restart(0, random.Next(2) == 0, null).WithStopped(random.Next(2) == 0) })
            )
        );
        Maybe(random, 6, () =>
            given.WithState(s => s.With(new() { Procedure = new Reinitialization(random.Next(2) == 0) }))
        );
        Maybe(random, 6, () => given.WithState(s => s.With(new() { ScheduledRestart = RandomSchedule(random) })));
    }

    private static OperatorRequest RandomRequest(Random random) =>
        Pick<OperatorRequest>(
            random,
            new OperatorRequest.Restart(new(null, 0, random.Next(2) == 0), null),
            new OperatorRequest.Reinitialize(random.Next(2) == 0, random.Next(2) == 0),
            new OperatorRequest.ScheduleRestart(RandomSchedule(random)),
            new OperatorRequest.CancelRestart(),
            new OperatorRequest.Failsafe(new("a"), TimeSpan.FromSeconds(30))
        );

    private static ScheduledRestart RandomSchedule(Random random) =>
        new(Given.Today + TimeSpan.FromSeconds(random.Next(-30, 30)), new(null, 0, random.Next(2) == 0), null, "{}");

    private static void ChangeDcs(Given given, Random random)
    {
        Maybe(random, 8, () => given.WithCluster(c => c with { Config = null }));
        Maybe(random, 10, () =>
            given.WithCluster(c => c with { Members = [.. c.Members.Where(_ => random.Next(2) == 0)] })
        );
        Maybe(random, 6, () =>
            given.WithCluster(c => c with { Members = [.. c.Members.Select(m => ChangeMember(m, random))] })
        );
        Maybe(random, 8, () =>
            given.WithCluster(c =>
                c with
                {
                    History = [new(new(random.Next(1, 3) == 1 ? 1u : 2u), new(1), "", null, null)],
                }
            )
        );
        Maybe(random, 8, () =>
            given.WithCluster(c =>
                c with
                {
                    Status = c.Status with { Optime = new(0x5000000ul + (ulong)random.Next(4_000_000)) },
                }
            )
        );
        Maybe(random, 3, () =>
            given.WithCluster(c =>
                c.Failover.IsPresent && random.Next(4) == 0
                    ? c with
                    {
                        Failover = c.Failover with
                        {
                            ScheduledAt = Given.Today - TimeSpan.FromSeconds(random.Next(-30, 30)),
                        },
                    }
                    : c
            )
        );
    }

    private static Member ChangeMember(Member member, Random random) =>
        member with
        {
            Role = Pick<PostgresRole?>(
                random,
                PostgresRole.Primary,
                PostgresRole.Replica,
                PostgresRole.Promoted,
                PostgresRole.Demoted,
                null
            ),
            State = Pick(
                random,
                PostgresState.Running,
                PostgresState.Running,
                PostgresState.Stopped,
                PostgresState.Starting,
                PostgresState.InitializingNewCluster
            ),
            Timeline = new((uint)random.Next(3)),
            CheckpointAfterPromote = Pick<bool?>(random, null, null, false),
            ApiUrl = random.Next(4) == 0 ? null : member.ApiUrl,
        };

    private static void UpdateDirectory(Given given, Func<DataDirectory.Initialized, DataDirectory> change) =>
        given.With(view =>
            view.Postgres.Directory is DataDirectory.Initialized known
                ? view with
                {
                    Postgres = view.Postgres with { Directory = change(known) },
                }
                : view
        );

    private static WriteAuthority RandomAuthority(Random random) =>
        Pick<WriteAuthority>(
            random,
            new WriteAuthority.None(),
            new WriteAuthority.Bootstrap(),
            new WriteAuthority.FailsafePromises(
                LeaseTimes.From(
                    Given.Now - RandomOffset(random, 20) - TimeSpan.FromSeconds(20),
                    TimeSpan.FromSeconds(30)
                )
            ),
            new WriteAuthority.Provisional(Given.Now + RandomOffset(random, 5)),
            new WriteAuthority.Lease(
                LeaseTimes.From(
                    Given.Now - RandomOffset(random, 20) - TimeSpan.FromSeconds(20),
                    TimeSpan.FromSeconds(30)
                )
            )
        );

    private static JobSpec RandomJob(Random random) =>
        Pick<JobSpec>(
            random,
            new JobSpec.Promote(default, Given.Now),
            new JobSpec.ReceiveRemainingWal(new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432")),
            new JobSpec.PrePromote(["ask"], default, new(random.Next(3) == 0 ? 99 : 98)),
            new JobSpec.Stop("shutdown"),
            new JobSpec.StartReplica(null, default, "restarting after failure"),
            new JobSpec.StopForHandover(new("b"), false, false, default),
            new JobSpec.Bootstrap(),
            new JobSpec.CheckDivergence(new(new("a"), "postgres://a")),
            new JobSpec.Rewind(new(new("a"), "postgres://a"))
        );

    /// <summary>Returns a duration between minus and plus <paramref name="seconds"/>.</summary>
    private static TimeSpan RandomOffset(Random random, int seconds) =>
        TimeSpan.FromSeconds((random.NextDouble() * 2 * seconds) - seconds);

    /// <summary>Applies the change with a probability of one in <paramref name="oneIn"/>.</summary>
    private static void Maybe(Random random, int oneIn, Action change)
    {
        if (random.Next(oneIn) == 0)
        {
            change();
        }
    }

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];
}
