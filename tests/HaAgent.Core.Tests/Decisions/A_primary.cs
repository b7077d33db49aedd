using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

public class A_primary
{
    [Fact]
    public void Has_until_the_deadline_of_its_guard_for_an_orderly_stop() // Invariant S2
    {
        var given = Given.Primary().WithLease(TimeSpan.FromSeconds(24)).StoreSilent();
        var fence = given.MustDecide<Decision.Fence>(ReasonId.AuthorityNearlyRanOut);
        Assert.Equal(given.Build().Authority.GuardAt, fence.Deadline);
        Assert.True(fence.Deadline > Given.Now);
    }

    [Fact]
    public void Has_no_time_for_an_orderly_stop_once_its_lease_has_run_out() => // Invariant S2
        Assert.Equal(
            Given.Now,
            Given
                .Primary()
                .WithLease(TimeSpan.FromSeconds(30))
                .MustDecide<Decision.Fence>(ReasonId.AuthorityRanOut)
                .Deadline
        );

    [Fact]
    public void That_a_restarted_agent_found_may_have_its_key_made_anew() =>
        Assert.True(
            Given
                .Primary()
                .WithAuthority(new NodeAuthority.Provisional(Given.Now + TimeSpan.FromSeconds(5)))
                .State(s => s.With(new() { RenewAt = default }))
                .MustDecide<Decision.RenewLease>(ReasonId.ConfirmAdoption)
                .MayCreate
        );

    [Fact]
    public void That_was_refused_a_free_key_under_pause_tries_again_when_it_may()
    {
        var next = Given.Now + TimeSpan.FromMilliseconds(500);
        var wait = Given
            .Primary()
            .Paused()
            .WithAuthority(new NodeAuthority.None())
            .NobodyLeads()
            .State(s => s.With(new() { RenewAt = next }))
            .MustDecide<Decision.Wait>(ReasonId.PausePrimaryWithoutLease);
        Assert.Equal(next, wait.Until);
    }

    [Fact]
    public void Runs_on_without_its_agent_when_that_is_told_to_end_under_pause()
    {
        var exit = Given
            .Primary()
            .Paused()
            .State(s => s.With(new() { ShutdownRequested = true }))
            .MustDecide<Decision.Exit>(ReasonId.EndPaused);
        Assert.Equal((0, false), (exit.Code, exit.StopFirst));
    }

    [Fact]
    public void Is_not_to_come_back_from_a_hand_over_for_the_end_of_its_agent() =>
        Assert.True(
            Given
                .Primary()
                .State(s => s.With(new() { ShutdownRequested = true }))
                .MustStart<JobSpec.StopForHandOver>(ReasonId.EndStopPrimary)
                .ForShutdown
        );
}

public class A_leader_asked_to_hand_over
{
    [Fact]
    public void Asks_nobody_but_the_candidate() =>
        Assert.Equal(
            "b",
            Assert
                .Single(
                    Given
                        .Primary()
                        .Requested("a", "b")
                        .MustDecide<Decision.AskPeers>(ReasonId.SwitchoverCheckPeers)
                        .Peers
                )
                .Name.Value
        );

    [Fact]
    public void Stops_for_the_candidate() =>
        Assert.Equal(
            "b",
            Given
                .Primary()
                .Requested("a", "b")
                .Says("b", Given.Here.Value)
                .MustStart<JobSpec.StopForHandOver>(ReasonId.HandingOver)
                .Candidate.Value
        );

    [Fact]
    public void Looks_again_when_a_scheduled_request_is_due() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromMinutes(1),
            Given
                .Primary()
                .Store(c =>
                    c with
                    {
                        Failover = new(new("a"), new("b"), Given.Today + TimeSpan.FromMinutes(1), new(1)),
                    }
                )
                .MustDecide<Decision.Wait>(ReasonId.RequestAwaitsSchedule)
                .Until
        );

    [Theory]
    [InlineData(0, ReasonId.RequestScheduleDue)]
    [InlineData(15, ReasonId.RequestScheduleDue)]
    [InlineData(15.1, ReasonId.RequestStale)] // The limit is 1.5 * loop_wait.
    public void Begins_a_scheduled_request_at_its_time_or_never(double secondsLate, ReasonId reason) =>
        Assert.Equal(
            reason,
            Decider
                .Decide(
                    Given
                        .Primary()
                        .Store(c =>
                            c with
                            {
                                Failover = new(
                                    new("a"),
                                    new("b"),
                                    Given.Today - TimeSpan.FromSeconds(secondsLate),
                                    new(1)
                                ),
                            }
                        )
                )
                .Decision.Reason.Id
        );
}

public class An_old_primary_that_is_down_for_a_hand_over
{
    private static readonly Lsn Final = new(0x5000100);

    [Fact]
    public void Tells_with_the_key_how_far_it_had_come() =>
        Assert.Equal(
            Final,
            Down(Given.Stopped("a"))
                .Says("b", Final.Value)
                .MustDecide<Decision.ReleaseLease>(ReasonId.HandOverConfirmed)
                .FinalPosition
        );

    /// <summary>
    /// A candidate that is not streaming may report the wrong timeline. An LSN beyond the end of the local WAL proves
    /// that.
    /// </summary>
    [Theory]
    [InlineData(120, ReasonId.HandOverConfirmed)]
    [InlineData(121, ReasonId.HandOverWaiting)]
    public void Gives_no_key_to_a_candidate_that_did_not_stream_and_has_more_than_there_ever_was(
        ulong more,
        ReasonId reason
    ) =>
        Assert.Equal(
            reason,
            Decider
                .Decide(
                    Down(Given.Stopped("a"))
                        .State(s =>
                            s.With(
                                new()
                                {
                                    Operation = StateFacts.Changed(
                                        s.Operation!,
                                        nameof(Switchover.End),
                                        new Lsn(Final.Value + 120)
                                    ),
                                }
                            )
                        )
                        .Says("b", Final.Value + more)
                )
                .Decision.Reason.Id
        );

    /// <summary>
    /// The replica may still receive the remaining WAL. The wait is limited, because a hung archiver would otherwise
    /// keep the agent running and the lock held.
    /// </summary>
    [Fact]
    public void Waits_a_minute_for_a_replica_that_streamed_when_the_agent_is_ending()
    {
        Assert.True(Ending(59, new NodeName("b")).MustStart<JobSpec.Stop>(ReasonId.HandOverAwaitExit).IsDown);
        Ending(60, new NodeName("b")).MustDecide<Decision.ReleaseLease>(ReasonId.HandOverForShutdown);
        Ending(5).MustDecide<Decision.ReleaseLease>(ReasonId.HandOverForShutdown);

        static Given Ending(double seconds, params NodeName[] streamed) =>
            Given
                .Primary("a")
                .SaysNothing("b")
                .State(s =>
                    s.With(
                        new()
                        {
                            Operation = Given.Down(
                                new("b"),
                                Final,
                                new(1),
                                Given.Now - TimeSpan.FromSeconds(seconds),
                                released: false,
                                forShutdown: true,
                                [.. streamed]
                            ),
                            ShutdownRequested = true,
                        }
                    )
                );
    }

    [Fact]
    // For example, because of a slow archiver.
    public void Is_not_stopped_again_while_its_postmaster_only_lingers() =>
        Assert.True(
            Down(Given.Primary("a").LeadBy("b"), released: true)
                .WithAuthority(new NodeAuthority.None())
                .MustStart<JobSpec.Stop>(ReasonId.HandOverAwaitExit)
                .IsDown
        );

    private static Given Down(Given given, bool released = false) =>
        given
            .WithLease(TimeSpan.Zero)
            .State(s =>
                s.With(
                    new()
                    {
                        Operation = Given.Down(new("b"), Final, new(1), Given.Now, released, forShutdown: false, []),
                    }
                )
            );
}
