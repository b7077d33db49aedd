using HaAgent.Core.Election;
using HaAgent.Core.Node;
using HaAgent.Core.Server;

namespace HaAgent.Core.Tests.Decisions;

public class A_replica
{
    private const ulong Here = 0x5000000;

    /// <summary>
    /// The outcome of the release is unknown, and the key expires with its lease at the latest. Renewing it would lead
    /// to a promotion without an election.
    /// </summary>
    [Fact]
    public void Does_not_take_back_a_key_that_it_gave_up_a_moment_ago()
    {
        var own = Given.Replica("a").LeadBy("a").State(s => s.With(new() { RenewAt = default }));
        own.MustDecide<Decision.RenewLease>(ReasonId.RenewalDue);
        own.State(s => s.With(new() { HoldBackUntil = Given.Now + TimeSpan.FromSeconds(1) })).Decided<Decision.Wait>();
    }

    [Fact]
    public void Asks_everybody_where_they_stand_before_it_races() =>
        Assert.Equal(
            ["a", "c"],
            Given
                .Replica()
                .Loss()
                .MustDecide<Decision.AskPeers>(ReasonId.RaceAskPeers)
                .Peers.Select(peer => peer.Name.Value)
        );

    [Fact]
    public void Asks_only_the_old_leader_when_its_lease_expired_too_early() =>
        Assert.Equal(
            "a",
            Assert
                .Single(Given.Replica().Loss(early: true).MustDecide<Decision.AskPeers>(ReasonId.EarlyExpiryAsk).Peers)
                .Name.Value
        );

    [Fact]
    public void Waits_a_second_for_the_old_leader_and_longer_for_a_replica_that_may_be_ahead()
    {
        Asking(Given.Replica().Loss().Says("c", Here), 999).MustDecide<Decision.Wait>(ReasonId.RacePeersAsked);
        Asking(Given.Replica().Loss().Says("c", Here), 1000).MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        Asking(Given.Replica().Loss().SaysNothing("a"), 1900).MustDecide<Decision.Wait>(ReasonId.RacePeersAsked);

        static Given Asking(Given given, int milliseconds) =>
            given.State(s => s.With(new() { AskingSince = Given.Now - TimeSpan.FromMilliseconds(milliseconds) }));
    }

    [Fact]
    // Otherwise an unreachable peer would block the election.
    public void Uses_answers_as_old_as_a_round_with_a_silent_peer_takes() =>
        Given
            .Replica()
            .Loss()
            .SaysNothing("a")
            .Says("c", Here)
            .With(view => view with { At = Given.Now + TimeSpan.FromSeconds(2) })
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);

    /// <summary>It yields to a replaying peer at the same LSN, but for at most one <c>ttl</c> (invariant L1).</summary>
    [Fact]
    public void Yields_when_its_replay_is_paused_only_to_who_is_better_off()
    {
        var paused = Given.Replica().ReplayPaused().Loss().SaysNothing("a");
        paused.Copy().Says("c", Here).MustDecide<Decision.Wait>(ReasonId.AnotherReplays);
        paused.Copy().Says("c", Here, paused: true).MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        paused.Copy().Says("c", Here - 1).MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        paused
            .Copy()
            .Says("c", Here)
            .State(s => s.With(new() { Loss = s.Store.Loss! with { At = Given.Now - TimeSpan.FromSeconds(30) } }))
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
    }

    [Fact]
    public void Yields_to_no_priority_of_one_whose_replay_is_paused() =>
        Given
            .Replica()
            .Loss()
            .SaysNothing("a")
            .Says("c", Here, tags: t => t with { FailoverPriority = 2 }, paused: true)
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);

    [Fact]
    public void Leaves_a_key_that_was_given_away_to_who_may_have_everything_but_not_for_ever()
    {
        var behind = Given.Replica("c").Running(inRecovery: true, Here - 1).Loss(byExpiry: false).Says("b", Here - 2);
        behind.SaysNothing("a").MustDecide<Decision.Wait>(ReasonId.GivenAwayAhead);
        behind.SaysNothing("a", PeerSilence.NoPosition).MustDecide<Decision.Wait>(ReasonId.GivenAwayAhead);
        // Now every peer has reported a position that is not ahead.
        behind.Copy().Says("a", Here - 1).MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        var ttl = behind.Build().Settings.Ttl;
        behind
            .State(s => s.With(new() { Loss = s.Store.Loss! with { At = Given.Now - ttl } }))
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
    }

    /// <summary>
    /// If all certificates expire together, a lagging replica cannot poll the members that are ahead of it.
    /// </summary>
    [Fact]
    public void Waits_for_a_peer_that_is_alive_and_cannot_be_asked_but_not_for_ever()
    {
        var given = Given.Replica().Loss().SaysNothing("a").SaysNothing("c", PeerSilence.TlsFailed);
        var wait = given.MustDecide<Decision.Wait>(ReasonId.AnotherIsUnheard);
        Assert.Equal(
            ("c", Given.Now + given.Build().Settings.Ttl),
            (wait.Reason.Facts.Node.Value, wait.Reason.Facts.At)
        );

        // Repeated polls do not extend the wait.
        var ttl = given.Build().Settings.Ttl;
        given
            .State(s => s.With(new() { UnheardSince = Given.Now - ttl }))
            .SaysNothing("c", PeerSilence.TlsFailed)
            .MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
    }

    /// <summary>
    /// Otherwise both would wait: a candidate within the lag limit can still be behind, and yields to this node.
    /// </summary>
    [Fact]
    public void That_was_to_hand_over_leaves_the_key_only_to_who_has_as_much()
    {
        var given = Given
            .Replica("a")
            .Requested("a", "")
            .Loss(byExpiry: true)
            .SaysNothing("c")
            .State(s => s.With(new() { RenewAt = default }));
        given.Says("b", Here).MustDecide<Decision.Wait>(ReasonId.CandidateShouldLead);
        given.Says("b", Here - 1).MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
    }

    [Fact]
    public void Compares_timelines_only_when_asked_to()
    {
        var behind = Given
            .Replica()
            .Loss()
            .SaysNothing("a")
            .SaysNothing("c")
            .Store(c => c with { History = [new(new(4), new(1), "", null, null)] });
        behind.MustDecide<Decision.RaceForLease>(ReasonId.Healthiest);
        behind.Settings(s => s with { CheckTimeline = true }).MustDecide<Decision.Wait>(ReasonId.TimelineBehind);
    }

    [Fact]
    public void Is_promoted_before_its_fence_or_not_at_all() // Invariant S3
    {
        var given = Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero).WithReservedTimeline();
        Assert.Equal(
            given.Build().Authority.FenceAt,
            given.MustStart<JobSpec.Promote>(ReasonId.PromoteWonTheLease).NotAfter
        );
    }
}
