using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Decisions.Examples;

namespace HaAgent.Core.Tests;

/// <summary>A view drawn by chance: an example of a rule or another situation, and then each fact on its own, so that odd combinations come up too.</summary>
internal static class AnyView
{
    private static readonly Lazy<NodeView[]> Made = new(() =>
        [.. Enumerable.Range(0, 20_000).Select(seed => From(new Random(seed)))]
    );

    /// <summary>Made once for all tests, for no test can change a view. The place of each is its seed.</summary>
    public static IReadOnlyList<NodeView> Many => Made.Value;

    public static NodeView From(Random random)
    {
        var self = Pick(random, "a", "b", "c");
        var given =
            random.Next(2) == 0
                ? Given.Of(Pick(random, Every_rule.Examples).View)
                : Pick<Func<Given>>(
                    random,
                    () => Given.Primary(self),
                    () => Given.Replica(self),
                    () => Given.Stopped(self),
                    () => Given.EmptyDirectory(self),
                    // Situations of several facts at once, which hardly come about by chance.
                    () => Given.Replica(self).WithLease(Some(random, 10)).LeadBy(self).WithReservedTimeline(),
                    () => Given.Replica(self).Loss().SaysNothing("a").Says("b", 0x5000000).Says("c", 0x5000000),
                    () => Given.Replica("b").Loss().SaysNothing("a").SaysNothing("c", PeerSilence.TlsFailed),
                    () =>
                        Given
                            .Replica(self)
                            .Synchronous(random.Next(2), "b", "c")
                            .Loss()
                            .SaysNothing("a")
                            .Says("b", 0x5000000)
                            .SaysNothing("c"),
                    () => Crashed(self, random),
                    () =>
                        Given
                            .Primary(self)
                            .StartingUp()
                            .State(s =>
                                s.With(new() { StartingSince = Given.Now - TimeSpan.FromSeconds(random.Next(600)) })
                            ),
                    () => LeftBehind(random),
                    () => AboutToPromote(self, random),
                    () => HandingOver(random),
                    () =>
                        Given
                            .Replica("c")
                            .Running(inRecovery: true, 0x4FFFFFF)
                            .Loss(byExpiry: false)
                            .Says("b", 0x4FFFFFE)
                            .SaysNothing("a"),
                    () =>
                        Given
                            .EmptyDirectory(self)
                            .NobodyLeads()
                            .Store(c =>
                                c with
                                {
                                    Initialize = null,
                                    Members = [.. c.Members.Where(_ => random.Next(3) == 0)],
                                }
                            ),
                    () => Diverging(Given.Replica(self).StartingUp(), random),
                    () => Diverging(Given.Replica("b"), random),
                    () =>
                        Given
                            .Primary("a")
                            .Requested("a", "b")
                            .Says("b", 0x5000000)
                            .State(s => s.With(new() { RequestTried = default })),
                    () =>
                        Given
                            .Primary("a")
                            .Store(c =>
                                c with
                                {
                                    Failover = new(new("a"), new("b"), Given.Today + Some(random, 30), new(99)),
                                }
                            )
                )();
        if (random.Next(6) == 0 || given.Build().Cluster is null)
        {
            return given; // of a silent store nothing can be changed
        }

        Maybe(random, 3, () => given.LeadBy(Pick(random, "a", "b", "c", "x")));
        Maybe(random, 3, () => given.NobodyLeads());
        Maybe(random, 12, () => given.OfStandbyCluster());
        Maybe(random, 4, () => given.Loss(Pick<bool?>(random, true, false, null), random.Next(2) == 0));
        Maybe(random, 3, () => given.WithAuthority(AnyAuthority(random)));
        Maybe(random, 3, () => given.State(s => s.With(new() { RenewAt = Given.Now + Some(random, 20) })));
        Maybe(random, 6, () => given.Paused());
        Maybe(random, 4, () => given.Requested(Pick(random, "", "a", "b"), Pick(random, "", "a", "b", "c")));
        if (random.Next(3) == 0)
        {
            return given; // with all that follows, hardly a node would ever come to be promoted
        }

        Maybe(random, 3, () =>
            given.State(s => s.With(new() { Rewind = Pick(random, Enum.GetValues<RewindState>()) }))
        );
        Maybe(random, 3, () => given.Settings(s => s with { UsePgRewind = true }));
        Maybe(random, 5, () => given.Settings(s => s with { RemoveDataDirectoryOnDivergedTimelines = true }));
        Maybe(random, 6, () => given.Settings(s => s with { PrimaryStartTimeout = TimeSpan.Zero }));
        Maybe(random, 8, () => given.Tags(t => t with { NoFailover = true }));
        Maybe(random, 8, () => given.State(s => s.With(new() { ShutdownRequested = true })));
        Maybe(random, 8, () =>
            given.State(s =>
                s.With(new() { Operation = new Bootstrap().At(Pick(random, Enum.GetValues<BootstrapStep>())) })
            )
        );
        Maybe(random, 8, () =>
            given.State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(
                            new(Pick(random, "", "b")),
                            new(0x5000001),
                            new(1),
                            Given.Now - Some(random, 8),
                            random.Next(2) == 0,
                            random.Next(2) == 0,
                            []
                        ),
                    }
                )
            )
        );
        Maybe(random, 8, () =>
            given.State(s =>
                s.With(new() { Operation = new Switchover(default, ForShutdown: false).At(SwitchoverStep.Broken) })
            )
        );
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
        foreach (var peer in (string[])["a", "b", "c"])
        {
            var priority = random.Next(1, 4);
            Maybe(random, 2, () =>
                given.Says(peer, (ulong)(0x5000000 + random.Next(-2, 3)), random.Next(4) > 0, tags =>
                    tags with
                    {
                        FailoverPriority = priority,
                    }
                )
            );
            Maybe(random, 4, () => given.SaysNothing(peer, Pick(random, Enum.GetValues<PeerSilence>())));
        }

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

    /// <summary>A leader's server is down, and this may or may not be the moment to yield.</summary>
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

    /// <summary>The winner of a race, or an operator's candidate, before its promotion.</summary>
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

    /// <summary>An old primary, down somehow, and a new one that went on in a timeline of its own.</summary>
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

    /// <summary>An old primary that is down, and its postmaster may linger. Its agent may be about to end.</summary>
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

    /// <summary>The agent is ending, its server is down, and an archiver still works: a candidate may confirm at any time.</summary>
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
        given.With(v =>
            v.Postgres is { Process: ServerProcess.Running running, Sql: SqlReading.Answered sql }
                ? v with
                {
                    Postgres = v.Postgres with
                    {
                        Process = running with { Since = v.At - TimeSpan.FromSeconds(random.Next(20)) },
                        Sql = sql with { AskedAt = v.At - TimeSpan.FromMilliseconds(random.Next(1000)) },
                    },
                }
                : v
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
            given.With(v =>
                v.Postgres.Sql is SqlReading.Answered sql
                    ? v with
                    {
                        Postgres = v.Postgres with
                        {
                            Sql = sql with { Received = default, Replayed = default, Flushed = default },
                        },
                    }
                    : v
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
        given.With(v =>
            v.Postgres.Directory is DataDirectory.Initialized known
                ? v with
                {
                    Postgres = v.Postgres with { Directory = change(known) },
                }
                : v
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

    private static TimeSpan Some(Random random, int seconds) =>
        TimeSpan.FromSeconds((random.NextDouble() * 2 * seconds) - seconds);

    private static void Maybe(Random random, int oneIn, Action change)
    {
        if (random.Next(oneIn) == 0)
        {
            change();
        }
    }

    private static T Pick<T>(Random random, params T[] choices) => choices[random.Next(choices.Length)];
}
