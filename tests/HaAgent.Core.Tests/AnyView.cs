using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Decisions.Examples;

namespace HaAgent.Core.Tests;

/// <summary>
/// Generates random views for the invariant tests. Each starts from a rule example or a prepared situation, and then
/// has individual values changed, so that unusual combinations also occur.
/// </summary>
internal static class AnyView
{
    private static readonly Lazy<NodeView[]> Made = new(() =>
        [.. Enumerable.Range(0, 20_000).Select(seed => From(new Random(seed)))]
    );

    /// <summary>The views that all tests share. The index of each view is its seed.</summary>
    public static IReadOnlyList<NodeView> Many => Made.Value;

    /// <summary>Situations that need several values at once, and would rarely arise from independent changes.</summary>
    private static readonly Func<string, Random, Given>[] Situations =
    [
        (self, _) => Given.Primary(self),
        (self, _) => Given.Replica(self),
        (self, _) => Given.Stopped(self),
        (self, _) => Given.EmptyDirectory(self),
        (self, random) => Given.Replica(self).WithLease(Some(random, 10)).LeadBy(self).WithReservedTimeline(),
        (self, _) => Given.Replica(self).Loss().SaysNothing("a").Says("b", 0x5000000).Says("c", 0x5000000),
        (_, _) => Given.Replica("b").Loss().SaysNothing("a").SaysNothing("c", PeerSilence.TlsFailed),
        SynchronousElection,
        Crashed,
        StartingPrimary,
        (_, random) => LeftBehind(random),
        AboutToPromote,
        (_, random) => HandingOver(random),
        (_, _) => BehindReleasedLeader(),
        NewCluster,
        (self, random) => Diverging(Given.Replica(self).StartingUp(), random),
        (_, random) => Diverging(Given.Replica("b"), random),
        (_, _) =>
            Given
                .Primary("a")
                .Requested("a", "b")
                .Says("b", 0x5000000)
                .State(s => s.With(new() { RequestTried = default })),
        (_, random) =>
            Given
                .Primary("a")
                .Store(c => c with { Failover = new(new("a"), new("b"), Given.Today + Some(random, 30), new(99)) }),
    ];

    public static NodeView From(Random random)
    {
        var self = Pick(random, "a", "b", "c");
        var given =
            random.Next(2) == 0
                ? Given.Of(Pick(random, Every_rule.Examples).View)
                : Pick(random, Situations)(self, random);

        // The changes below need a DCS snapshot.
        if (random.Next(6) == 0 || given.Build().Cluster is null)
        {
            return given;
        }

        ChangeLeadership(given, random);

        // With all of the remaining changes, hardly any view would lead to a promotion.
        if (random.Next(3) == 0)
        {
            return given;
        }

        ChangeSettings(given, random);
        ChangeOperation(given, random);
        ChangeActivity(given, random);
        ChangePeers(given, random);
        Maybe(random, 10, () => given.Guard(g => g with { Fired = true, NothingRuns = random.Next(2) == 0 }));
        Maybe(random, 10, () => given.Guard(g => g with { MissingSince = Given.Now - Some(random, 40) }));
        ChangeTheDirectory(given, random);
        ChangeTheState(given, random);
        ChangeTheStore(given, random);
        Maybe(random, 6, () => given.StoreSilent());
        Maybe(random, 3, () => given.ReplayPaused());
        Maybe(random, 20, () => given.HavingPromised(Some(random, 20)));
        Maybe(random, 30, () => given.State(s => s.With(new() { IsUnlisted = true })));
        Maybe(random, 30, () => given.State(s => s.With(new() { NameIsTaken = true })));
        Maybe(random, 30, () => given.WithoutWatchdog());
        return random.Next(100) == 0 ? Lingering(random) : given;
    }

    private static void ChangeLeadership(Given given, Random random)
    {
        Maybe(random, 3, () => given.LeadBy(Pick(random, "a", "b", "c", "x")));
        Maybe(random, 3, () => given.NobodyLeads());
        Maybe(random, 12, () => given.OfStandbyCluster());
        Maybe(random, 4, () => given.Loss(Pick<bool?>(random, true, false, null), random.Next(2) == 0));
        Maybe(random, 3, () => given.WithAuthority(AnyAuthority(random)));
        Maybe(random, 3, () => given.State(s => s.With(new() { RenewAt = Given.Now + Some(random, 20) })));
        Maybe(random, 6, () => given.Paused());
        Maybe(random, 4, () => given.Requested(Pick(random, "", "a", "b"), Pick(random, "", "a", "b", "c")));
    }

    private static void ChangeSettings(Given given, Random random)
    {
        Maybe(random, 3, () =>
            given.State(s => s.With(new() { Rewind = Pick(random, Enum.GetValues<RewindState>()) }))
        );
        Maybe(random, 3, () => given.Settings(s => s with { UsePgRewind = true }));
        Maybe(random, 5, () => given.Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true }));
        Maybe(random, 6, () => given.Settings(s => s with { PrimaryStartTimeout = TimeSpan.Zero }));
        Maybe(random, 8, () => given.Tags(t => t with { NoFailover = true }));
    }

    private static void ChangeOperation(Given given, Random random)
    {
        Maybe(random, 8, () => given.State(s => s.With(new() { ShutdownRequested = true })));
        Maybe(random, 8, () => SetOperation(new Bootstrap().At(Pick(random, Enum.GetValues<BootstrapStep>()))));
        Maybe(random, 8, () => SetOperation(RandomHandover(random)));
        Maybe(random, 8, () => SetOperation(new Switchover(default, ForShutdown: false).At(SwitchoverStep.Broken)));

        void SetOperation(Operation operation) => given.State(s => s.With(new() { Operation = operation }));
    }

    private static Switchover RandomHandover(Random random) =>
        Given.Down(
            new(Pick(random, "", "b")),
            new(0x5000001),
            new(1),
            Given.Now - Some(random, 8),
            released: random.Next(2) == 0,
            forShutdown: random.Next(2) == 0,
            []
        );

    private static void ChangeActivity(Given given, Random random)
    {
        Maybe(random, 8, () =>
            given.State(s => s.With(new() { LocalRole = Pick(random, Enum.GetValues<LocalRole>()) }))
        );
        Maybe(random, 8, () => given.State(s => s.With(new() { Fencing = true })));
        Maybe(random, 10, () => given.State(s => s.With(new() { AskingSince = Given.Now - Some(random, 4) })));
        Maybe(random, 6, () => StartedJustNow(given, random));
        Maybe(random, 6, () => given.NotAnswering());
        Maybe(random, 6, () => given.StartingUp());
        Maybe(random, 10, () => given.Store(c => c with { Initialize = Pick(random, null, "", "1234567890123") }));
        Maybe(random, 8, () => given.Asked(new OperatorRequest.Switchover(new("a"), new(Pick(random, "", "b", "z")))));
        Maybe(random, 6, () => given.Asked(AnyRequest(random)));
        Maybe(random, 6, () =>
            given.Job(AnyJob(random), Pick<PermitKind?>(random, null, PermitKind.RewindDataDirectory))
        );
    }

    private static void ChangePeers(Given given, Random random)
    {
        foreach (var peer in (string[])["a", "b", "c"])
        {
            var priority = random.Next(1, 4);
            Tags WithPriority(Tags tags) => tags with { FailoverPriority = priority };
            Maybe(random, 2, () =>
                given.Says(peer, (ulong)(0x5000000 + random.Next(-2, 3)), random.Next(4) > 0, WithPriority)
            );
            Maybe(random, 4, () => given.SaysNothing(peer, Pick(random, Enum.GetValues<PeerSilence>())));
        }
    }

    private static Given SynchronousElection(string self, Random random) =>
        Given
            .Replica(self)
            .Synchronous(random.Next(2), "b", "c")
            .Loss()
            .SaysNothing("a")
            .Says("b", 0x5000000)
            .SaysNothing("c");

    private static Given StartingPrimary(string self, Random random) =>
        Given
            .Primary(self)
            .StartingUp()
            .State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(random.Next(600)) }));

    private static Given BehindReleasedLeader() =>
        Given
            .Replica("c")
            .Running(inRecovery: true, 0x4FFFFFF)
            .Loss(byExpiry: false)
            .Says("b", 0x4FFFFFE)
            .SaysNothing("a");

    private static Given NewCluster(string self, Random random) =>
        Given
            .EmptyDirectory(self)
            .NobodyLeads()
            .Store(c => c with { Initialize = null, Members = [.. c.Members.Where(_ => random.Next(3) == 0)] });

    /// <summary>A leader whose primary has crashed, with or without the conditions for a failover.</summary>
    private static Given Crashed(string self, Random random)
    {
        var given = Given
            .Stopped(self)
            .WithLease(Some(random, 10))
            .LeadBy(self)
            .Settings(s => s with { PrimaryStartTimeout = random.Next(2) == 0 ? TimeSpan.Zero : s.PrimaryStartTimeout })
            .State(s => s.With(new() { AskingSince = random.Next(2) == 0 ? Given.Now - Some(random, 4) : null }));
        OfTheDirectory(given, d => d with { State = ControlState.InProduction, HasStandbySignal = false });
        Maybe(random, 2, () => given.Polled());
        return given;
    }

    /// <summary>A replica that holds the lock and has not been promoted yet.</summary>
    private static Given AboutToPromote(string self, Random random)
    {
        var given = Given
            .Replica(self)
            .WithLease(Some(random, 15) + TimeSpan.FromSeconds(15))
            .LeadBy(self)
            .State(s =>
                s.With(
                    new()
                    {
                        RenewAt = Given.Now + Some(random, 5),
                        Promotion = Pick(random, Enum.GetValues<PromotionStep>()),
                    }
                )
            );
        Maybe(random, 3, () => given.AskingBeforeAPromotion());
        Maybe(random, 2, () => given.WithReservedTimeline());
        Maybe(random, 3, () => given.Paused());
        Maybe(random, 2, () => given.Requested("", self));
        return given;
    }

    /// <summary>A stopped former primary whose successor is on a newer timeline.</summary>
    private static Given LeftBehind(Random random)
    {
        var given = Given
            .Stopped("b")
            .Settings(s => s with { UsePgRewind = true })
            .State(s => s.With(new() { Rewind = Pick(random, RewindState.CheckDue, RewindState.Needed) }))
            .Store(c =>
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
        OfTheDirectory(given, d =>
            d with
            {
                State = Pick(random, ControlState.InProduction, ControlState.ShutDown),
                HasStandbySignal = false,
            }
        );
        return given;
    }

    private static Given Diverging(Given given, Random random) =>
        given
            .Settings(s => s with { UsePgRewind = true })
            .State(s => s.With(new() { Rewind = Pick(random, Enum.GetValues<RewindState>()) }));

    /// <summary>
    /// A primary that has shut down for a handover. Its postmaster may still exist, and its agent may be exiting.
    /// </summary>
    private static Given HandingOver(Random random)
    {
        var given = (random.Next(3) == 0 ? Given.Primary("a") : Given.Stopped("a"))
            .WithLease(Some(random, 30))
            .State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(
                            new(Pick(random, "", "b", "b")),
                            new(0x5000001),
                            new(1),
                            Given.Now - Some(random, 8),
                            released: false,
                            forShutdown: random.Next(4) == 0,
                            []
                        ),
                        ShutdownRequested = random.Next(3) == 0,
                    }
                )
            )
            .Guard(g => g with { MissingSince = random.Next(2) == 0 ? Given.Now - Some(random, 40) : null });
        Maybe(random, 3, () => given.Says("b", 0x5000001));
        Maybe(random, 4, () => given.WithAuthority(new NodeAuthority.None()));
        return given;
    }

    /// <summary>An exiting agent that waits for the archiver while a candidate may confirm the handover.</summary>
    private static Given Lingering(Random random)
    {
        var given = Given
            .Primary("a")
            .WithLease(Some(random, 30))
            .Job(new JobSpec.Stop("shutdown", IsDown: true))
            .State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(
                            new("b"),
                            new(0x5000001),
                            new(1),
                            Given.Now - Some(random, 8),
                            released: false,
                            forShutdown: true,
                            []
                        ),
                        ShutdownRequested = true,
                    }
                )
            );
        Maybe(random, 2, () => given.Says("b", (ulong)(0x5000000 + random.Next(3))));
        return given;
    }

    private static void StartedJustNow(Given given, Random random) =>
        given.With(view =>
            view.Postgres is { Process: ServerProcess.Running running, Sql: SqlReading.Answered sql }
                ? view with
                {
                    Postgres = view.Postgres with
                    {
                        Process = running with { Since = view.At - TimeSpan.FromSeconds(random.Next(20)) },
                        Sql = sql with { AskedAt = view.At - TimeSpan.FromMilliseconds(random.Next(1000)) },
                    },
                }
                : view
        );

    private static void ChangeTheDirectory(Given given, Random random)
    {
        Maybe(random, 12, () =>
            given.Directory(
                Pick<DataDirectory>(
                    random,
                    new DataDirectory.Empty(),
                    new DataDirectory.Unreadable("no such device"),
                    new DataDirectory.Foreign("no control file")
                )
            )
        );
        Maybe(random, 4, () =>
            OfTheDirectory(given, d => d with { State = Pick(random, Enum.GetValues<ControlState>()) })
        );
        Maybe(random, 4, () => OfTheDirectory(given, d => d with { HasStandbySignal = !d.HasStandbySignal }));
        Maybe(random, 15, () => OfTheDirectory(given, d => d with { Unfinished = true }));
        Maybe(random, 15, () => OfTheDirectory(given, d => d with { Damaged = true }));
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

    private static void ChangeTheState(Given given, Random random)
    {
        Maybe(random, 10, () =>
            given.State(s => s.With(new() { StoreRequest = Pick(random, Enum.GetValues<StoreRequest>()) }))
        );
        Maybe(random, 8, () => given.State(s => s.With(new() { RepairFailedAt = Given.Now - Some(random, 20) })));
        Maybe(random, 8, () =>
            given.State(s =>
                s.With(new() { StartFailed = new(Given.Now - Some(random, 20), random.Next(2) == 0, "no space left") })
            )
        );
        Maybe(random, 8, () => given.State(s => s.With(new() { StartingSince = Given.Now - Some(random, 400) })));
        Maybe(random, 8, () => given.State(s => s.With(new() { HoldBackUntil = Given.Now + Some(random, 20) })));
        Maybe(random, 10, () => given.State(s => s.With(new() { PromoteIssued = true })));
        Maybe(random, 10, () =>
            given.State(s => s.With(new() { Promotion = Pick(random, Enum.GetValues<PromotionStep>()) }))
        );
        Maybe(random, 10, () => given.State(s => s.With(new() { DirectoryReplaced = true })));
        Maybe(random, 8, () => given.State(s => s.With(new() { FencedInSilence = true })));
        Maybe(random, 6, () => given.State(s => s.With(new() { DiscardedUnfinished = true })));
        Maybe(random, 4, () => given.State(s => s.With(new() { HasJoined = true })));
        Maybe(random, 3, () => given.State(s => s.With(new() { KnownToStoreSince = default(Instant) })));
        Maybe(random, 4, () => given.State(s => s.With(new() { RequestTried = new(99) })));
        Maybe(random, 8, () => given.Tags(t => t with { FailoverPriority = random.Next(1, 4) }));
        Maybe(random, 8, () => given.Settings(s => s with { CheckTimeline = true }));
        Maybe(random, 10, () => given.Settings(s => s with { MayBootstrap = false }));
        Maybe(random, 4, () => given.AskingBeforeAPromotion());
        Maybe(random, 30, () => given.Asked(new OperatorRequest.Reload()));
        Maybe(random, 6, () =>
            given.State(s =>
                s.With(new() { Operation = new Restart(0, random.Next(2) == 0, null).Stopped(random.Next(2) == 0) })
            )
        );
        Maybe(random, 6, () =>
            given.State(s => s.With(new() { Operation = new Reinitialization(random.Next(2) == 0) }))
        );
        Maybe(random, 6, () => given.State(s => s.With(new() { ScheduledRestart = AnySchedule(random) })));
    }

    private static OperatorRequest AnyRequest(Random random) =>
        Pick<OperatorRequest>(
            random,
            new OperatorRequest.Restart(new(null, 0, random.Next(2) == 0), null),
            new OperatorRequest.Reinitialize(random.Next(2) == 0, random.Next(2) == 0),
            new OperatorRequest.ScheduleRestart(AnySchedule(random)),
            new OperatorRequest.CancelRestart(),
            new OperatorRequest.Promise(new("a"), TimeSpan.FromSeconds(30))
        );

    private static ScheduledRestart AnySchedule(Random random) =>
        new(Given.Today + TimeSpan.FromSeconds(random.Next(-30, 30)), new(null, 0, random.Next(2) == 0), null, "{}");

    private static void ChangeTheStore(Given given, Random random)
    {
        Maybe(random, 8, () => given.Store(c => c with { Config = null }));
        Maybe(random, 10, () => given.Store(c => c with { Members = [.. c.Members.Where(_ => random.Next(2) == 0)] }));
        Maybe(random, 6, () => given.Store(c => c with { Members = [.. c.Members.Select(m => Other(m, random))] }));
        Maybe(random, 8, () =>
            given.Store(c => c with { History = [new(new(random.Next(1, 3) == 1 ? 1u : 2u), new(1), "", null, null)] })
        );
        Maybe(random, 8, () =>
            given.Store(c =>
                c with
                {
                    Status = c.Status with { Optime = new(0x5000000ul + (ulong)random.Next(4_000_000)) },
                }
            )
        );
        Maybe(random, 3, () =>
            given.Store(c =>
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

    private static Member Other(Member member, Random random) =>
        member with
        {
            Role = Pick(random, "primary", "replica", "promoted", "demoted", ""),
            State = Pick(random, "running", "running", "stopped", "starting", "initializing new cluster"),
            Timeline = new((uint)random.Next(3)),
            CheckpointAfterPromote = Pick<bool?>(random, null, null, false),
            ApiUrl = random.Next(4) == 0 ? null : member.ApiUrl,
        };

    private static void OfTheDirectory(Given given, Func<DataDirectory.Initialized, DataDirectory> change) =>
        given.With(view =>
            view.Postgres.Directory is DataDirectory.Initialized known
                ? view with
                {
                    Postgres = view.Postgres with { Directory = change(known) },
                }
                : view
        );

    private static NodeAuthority AnyAuthority(Random random) =>
        Pick<NodeAuthority>(
            random,
            new NodeAuthority.None(),
            new NodeAuthority.Bootstrap(),
            new NodeAuthority.Consent(
                LeaseTimes.From(Given.Now - Some(random, 20) - TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(30))
            ),
            new NodeAuthority.Provisional(Given.Now + Some(random, 5)),
            new NodeAuthority.Lease(
                LeaseTimes.From(Given.Now - Some(random, 20) - TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(30))
            )
        );

    private static JobSpec AnyJob(Random random) =>
        Pick<JobSpec>(
            random,
            new JobSpec.Promote(default, Given.Now),
            new JobSpec.ReceiveRest(new(new("10.9.9.9:5432"), "postgres://10.9.9.9:5432")),
            new JobSpec.PrePromote(["ask"], default, new(random.Next(3) == 0 ? 99 : 98)),
            new JobSpec.Stop("shutdown"),
            new JobSpec.StartReplica(null, default, "restarting after failure"),
            new JobSpec.StopForHandOver(new("b"), false, false, default),
            new JobSpec.Bootstrap(),
            new JobSpec.Compare(new(new("a"), "postgres://a")),
            new JobSpec.Rewind(new(new("a"), "postgres://a"))
        );

    /// <summary>Returns a duration between minus and plus <paramref name="seconds"/>.</summary>
    private static TimeSpan Some(Random random, int seconds) =>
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
