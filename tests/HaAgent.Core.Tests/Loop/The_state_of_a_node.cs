using HaAgent.Core.Cluster;
using HaAgent.Core.Election;
using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Loop;

public class The_state_of_a_node
{
    private static readonly Instant Later = Given.Now + TimeSpan.FromSeconds(1);

    [Fact]
    public void A_key_that_went_with_its_members_key_went_by_expiry()
    {
        var loss = After
            .Readings(
                Given
                    .Replica()
                    .NobodyLeads()
                    .Store(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "a")] })
            )
            .Store.Loss;
        Assert.Equal((new NodeName("a"), true), (loss!.Leader, loss.ByExpiry));
    }

    [Fact]
    public void How_long_a_peer_was_not_heard_counts_anew_after_each_leader()
    {
        var unheard = Given.Replica().Loss().SaysNothing("c", PeerSilence.TlsFailed);
        Assert.Equal(Given.Now, After.Readings(unheard).Peers.UnheardSince);
        Assert.Null(After.Readings(unheard.LeadBy("c")).Peers.UnheardSince);
    }

    /// <summary>
    /// If this node deleted another node's key as its own, a third node could bootstrap a second cluster.
    /// </summary>
    [Theory]
    [InlineData("", 7, true)]
    [InlineData("", 8, false)]
    [InlineData(null, 0, false)]
    public void A_claim_that_takes_the_place_of_the_own_void_one_is_another_nodes(
        string? initialize,
        long version,
        bool isOwn
    )
    {
        var discarded = Given
            .EmptyDirectory()
            .NobodyLeads()
            .State(s => s.With(new() { DiscardedUnfinished = true }))
            .Store(c => c with { Initialize = "", InitializeVersion = new(7) });
        var next = Given
            .EmptyDirectory()
            .NobodyLeads()
            .State(_ => After.Readings(discarded))
            .Store(c => c with { Initialize = initialize, InitializeVersion = new(version) });
        Assert.Equal(isOwn, After.Readings(next).DiscardedUnfinished);
    }

    /// <summary>
    /// <c>pg_control</c> shows a shutdown, but the postmaster still runs and the last probe predates the shutdown.
    /// </summary>
    [Fact]
    public void A_server_that_was_stopped_for_a_hand_over_is_not_up_again_because_it_had_answered()
    {
        var lingers = Given
            .Primary()
            .State(s =>
                s.With(
                    new()
                    {
                        StoppedByAgent = true,
                        Operation = Given.Down(
                            new("b"),
                            Given.Here,
                            new(1),
                            downAt: Given.Now,
                            released: true,
                            forShutdown: false,
                            []
                        ),
                    }
                )
            );
        Assert.True(After.Readings(lingers).Server.WasStoppedByAgent);

        var startedSince = lingers.With(v =>
            v with
            {
                Postgres = v.Postgres with { Process = new ServerProcess.Running(4712, Given.Now) },
            }
        );
        Assert.False(After.Readings(startedSince).Server.WasStoppedByAgent);
    }

    [Fact]
    public void A_key_that_went_alone_was_released() =>
        Assert.False(After.Readings(Given.Replica().NobodyLeads()).Store.Loss!.ByExpiry);

    [Theory]
    [InlineData(5, true)]
    [InlineData(27, true)]
    [InlineData(29, false)]
    [InlineData(40, false)]
    public void An_expiry_is_early_when_the_leader_showed_life_less_than_a_lease_ago(int secondsAgo, bool early)
    {
        var given = Given
            .Replica()
            .NobodyLeads()
            .Store(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "a")] })
            .State(s => s.With(new() { LeaderSignAt = Given.Now - TimeSpan.FromSeconds(secondsAgo) }));
        Assert.Equal(early, After.Readings(given).Store.Loss!.Early);
    }

    [Fact]
    public void A_data_directory_in_the_place_of_the_one_that_the_server_ran_from_is_somebody_elses_work()
    {
        var (first, second) = (new FileIdentity(1, 10), new FileIdentity(1, 11));
        var ran = After.Readings(Given.Primary().Directory(Initialized(first)));
        Assert.Equal(first, ran.Server.Served.Directory);

        var same = After.Readings(Given.Stopped("a").Directory(Initialized(first)).State(_ => ran));
        Assert.False(same.Server.IsDirectoryReplaced);

        var given = Given.Stopped("a").Directory(Initialized(second)).State(_ => ran);
        var replaced = After.Readings(given);
        Assert.Equal((true, RewindState.CheckDue), (replaced.Server.IsDirectoryReplaced, replaced.Lineage.State));

        // The divergence check is scheduled only once.
        var judged = After.Readings(given.State(_ => replaced.With(new() { Rewind = RewindState.Idle })));
        Assert.Equal((true, RewindState.Idle), (judged.Server.IsDirectoryReplaced, judged.Lineage.State));
        Assert.False(
            After.Readings(Given.Primary().Directory(Initialized(second)).State(_ => judged)).Server.IsDirectoryReplaced
        );
    }

    [Fact]
    public void A_data_directory_that_this_agent_makes_is_its_own_work()
    {
        var ran = After.Readings(Given.Primary().Directory(Initialized(new(1, 10))));
        var job = new JobSpec.BaseBackup(new Upstream(new("b"), "postgres://b"), default);
        Assert.False(
            After
                .Readings(Given.Stopped("a").Directory(Initialized(new(1, 11))).State(_ => ran).Job(job))
                .Server.IsDirectoryReplaced
        );
    }

    private static DataDirectory Initialized(FileIdentity identity) =>
        Assert.IsType<DataDirectory.Initialized>(Given.Stopped("a").Build().Postgres.Directory) with
        {
            Identity = identity,
        };

    [Fact]
    public void A_release_is_never_early() =>
        Assert.False(After.Readings(Given.Replica().NobodyLeads()).Store.Loss!.Early);

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 500)]
    public void A_renewal_that_nobody_answered_is_followed_by_a_pause_whatever_wakes_the_loop(
        bool isUnanswered,
        int pauseMilliseconds
    )
    {
        var pauseEnds = Later + TimeSpan.FromMilliseconds(500);
        var state = new NodeState().With(
            new()
            {
                Authority = new NodeAuthority.Lease(LeaseTimes.From(Given.Now, TimeSpan.FromSeconds(20))),
                RenewAt = pauseEnds,
                IsUnanswered = isUnanswered,
            }
        );
        Assert.Equal(
            Later + TimeSpan.FromMilliseconds(pauseMilliseconds),
            After.Waking(state, Later).Leadership.RenewAt
        );
    }

    [Fact]
    public void Answers_are_thrown_away_when_the_leader_is_lost() =>
        Assert.Empty(After.Readings(Given.Replica().NobodyLeads().Says("c", 1)).Peers.Answers);

    [Fact]
    public void A_restarted_agent_over_a_primary_knows_nothing_until_its_predecessors_deadline()
    {
        var given = Given.Primary().WithAuthority(new NodeAuthority.None());
        Assert.Equal(new NodeAuthority.Provisional(Later), After.Adoption(given, Later).Leadership.Authority);
        Assert.Equal(
            new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(10)),
            After.Adoption(given, null).Leadership.Authority
        );
    }

    [Fact]
    public void A_restarted_agent_over_a_replica_claims_nothing() =>
        Assert.IsType<NodeAuthority.None>(After.Adoption(Given.Replica(), null).Leadership.Authority);

    [Fact]
    public void A_deadline_left_over_a_replica_tells_of_a_promotion_that_may_still_take_effect()
    {
        var state = After.Adoption(Given.Replica(), Later);
        Assert.True(state.Server.MayBePromoting);
        Assert.Equal(new NodeAuthority.Provisional(Later), state.Leadership.Authority);
    }

    [Fact]
    public void A_restarted_agent_over_a_server_that_cannot_be_asked_counts_it_as_writable()
    {
        var given = Given
            .Primary()
            .WithAuthority(new NodeAuthority.None())
            .NotAnswering()
            .State(s => s.With(new() { LocalRole = LocalRole.Unknown }));
        Assert.IsType<NodeAuthority.Provisional>(After.Adoption(given, null).Leadership.Authority);
    }

    [Fact]
    public void The_end_of_a_pause_gives_a_primary_without_a_lease_one_try()
    {
        var given = Given
            .Primary()
            .WithAuthority(new NodeAuthority.None())
            .State(s => s.With(new() { WasPaused = true }));
        Assert.Equal(
            new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(10)),
            After.Readings(given).Leadership.Authority
        );
    }

    [Fact]
    public void A_replica_that_lost_the_key_has_no_authority_left() =>
        Assert.IsType<NodeAuthority.None>(
            After.Readings(Given.Replica().WithLease(TimeSpan.Zero).LeadBy("c")).Leadership.Authority
        );

    [Fact]
    public void A_primary_keeps_its_lost_authority_until_it_is_fenced() =>
        Assert.IsType<NodeAuthority.Lease>(After.Readings(Given.Primary().LeadBy("c")).Leadership.Authority);

    [Fact]
    public void A_leader_on_a_newer_timeline_is_a_reason_to_compare() =>
        Assert.Equal(
            RewindState.CheckDue,
            After
                .Readings(
                    Given
                        .Replica()
                        .Store(c => c with { Members = [Given.Member("a", "primary") with { Timeline = new(2) }] })
                )
                .Lineage.State
        );

    [Fact]
    public void An_issued_promotion_counts_as_writable_until_recovery_is_seen_to_have_ended()
    {
        var issued = Given.Replica().State(s => s.With(new() { PromoteIssued = true, LocalRole = LocalRole.Primary }));
        Assert.Equal(LocalRole.Primary, After.Readings(issued).Server.Role);
        Assert.False(
            After.Readings(Given.Primary().State(s => s.With(new() { PromoteIssued = true }))).Server.IsPromotionIssued
        );
    }

    [Fact]
    public void A_replica_that_meets_a_store_without_a_cluster_is_refused_however_well_it_runs()
    {
        NodeView view = Given
            .Replica()
            .NobodyLeads()
            .Store(c => c with { Initialize = null, Members = [] })
            .State(_ => new NodeState());
        var ruled = Decider.Decide(view with { State = After.Readings(view) });
        Assert.Equal(ReasonId.RunningAsReplicaWithoutInitialize, ruled.Decision.Reason.Id);
    }

    [Fact]
    public void A_hand_over_ends_with_the_lease()
    {
        var down = Given.Down(new("b"), new(1), new(1), Given.Now, released: false, forShutdown: false, []);
        Assert.True(
            After
                .Readings(
                    Given
                        .Stopped("a")
                        .LeadBy("c")
                        .WithLease(TimeSpan.Zero)
                        .State(s => s.With(new() { Operation = down }))
                )
                .Operation
                is Switchover { Step: SwitchoverStep.Released }
        );
    }

    [Fact]
    public void A_server_that_takes_no_connections_counts_its_time_from_when_that_was_first_seen()
    {
        var starting = Given.Primary().StartingUp();
        Assert.Equal(Given.Now, After.Readings(starting).Server.StartingSince);
        Assert.Null(
            After
                .Readings(
                    Given.Primary().State(s => s.With(new() { StartingSince = Given.Now - TimeSpan.FromHours(1) }))
                )
                .Server.StartingSince
        );
    }

    [Fact]
    public void A_failed_promotion_is_not_taken_for_one_under_way()
    {
        var after = After.Job(
            new NodeState().With(new() { PromoteIssued = true }),
            HaSettings.Default,
            new JobSpec.Promote(default, default),
            new JobResult.Failed("no space left"),
            Later
        );
        Assert.Equal((false, PromotionStep.Failed), (after.Server.IsPromotionIssued, after.Promotion.Step));
    }

    [Fact]
    public void A_founder_whose_cluster_was_named_by_another_has_failed() =>
        Assert.Equal(
            new Bootstrap().At(BootstrapStep.Failed),
            After
                .Readings(
                    Given
                        .Primary()
                        .Store(c => c with { Initialize = "9999999999999" })
                        .State(s =>
                            s.With(
                                new()
                                {
                                    Operation = new Bootstrap().At(BootstrapStep.Recording),
                                    Authority = new NodeAuthority.Bootstrap(),
                                }
                            )
                        )
                )
                .Operation
        );

    [Fact]
    public void A_founder_whose_cluster_was_taken_over_before_it_had_a_name_has_failed() =>
        Assert.Equal(
            new Bootstrap().At(BootstrapStep.Failed),
            After
                .Readings(
                    Given
                        .Primary()
                        .LeadBy("c")
                        .Store(c => c with { Initialize = "" })
                        .State(s =>
                            s.With(
                                new()
                                {
                                    Operation = new Bootstrap().At(BootstrapStep.Recording),
                                    Authority = new NodeAuthority.Bootstrap(),
                                }
                            )
                        )
                )
                .Operation
        );

    [Fact]
    public void An_unconfirmed_renewal_changes_no_authority()
    {
        NodeView view = Given.Primary();
        var after = After.Lease(
            view.State,
            view.Settings,
            StoreRequest.Renewing,
            LeaseAnswer.Unknown("no answer"),
            Later
        );
        Assert.Equal(view.State.Leadership.Authority, after.Leadership.Authority);
        Assert.True(after.Leadership.IsUnanswered);
    }

    [Fact]
    public void A_refused_renewal_takes_all_authority() =>
        Assert.IsType<NodeAuthority.None>(
            After
                .Lease(
                    ((NodeView)Given.Primary()).State,
                    HaSettings.Default,
                    StoreRequest.Renewing,
                    LeaseAnswer.NotHeld("held by c"),
                    Later
                )
                .Leadership.Authority
        );

    [Fact]
    public void A_confirmed_renewal_counts_from_the_moment_it_was_sent()
    {
        var answer = new LeaseAnswer(LeaseOutcome.Held, Given.Now, TimeSpan.FromSeconds(30), "");
        var after = After.Lease(
            new NodeState(),
            HaSettings.Default,
            StoreRequest.Renewing,
            answer,
            Given.Now + TimeSpan.FromSeconds(9)
        );
        Assert.Equal(
            LeaseTimes.From(Given.Now, TimeSpan.FromSeconds(30)),
            Assert.IsType<NodeAuthority.Lease>(after.Leadership.Authority).Times
        );
        Assert.Equal(Given.Now + TimeSpan.FromSeconds(10), after.Leadership.RenewAt);
    }

    [Fact]
    public void A_start_that_failed_as_primary_is_told_from_one_that_failed_as_a_replica()
    {
        var failed = new JobResult.Started(StartOutcome.Failed, "no space left");
        Assert.True(
            After
                .Job(new(), HaSettings.Default, new JobSpec.StartPrimary(default, default, ""), failed, Later)
                .Server.StartFailed!.AsPrimary
        );
        Assert.False(
            After
                .Job(new(), HaSettings.Default, new JobSpec.StartReplica(null, default, ""), failed, Later)
                .Server.StartFailed!.AsPrimary
        );
    }
}
