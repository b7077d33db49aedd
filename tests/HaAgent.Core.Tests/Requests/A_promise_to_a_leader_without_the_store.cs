using HaAgent.Core.Effects;
using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Tests.Loop;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Requests;

/// <summary>
/// Tests when a node makes a failsafe promise, and what the promise forbids. See docs/adr/0022-failsafe-mode.md.
/// </summary>
public class A_promise_to_a_leader_without_the_store
{
    private static readonly TimeSpan Ttl = TimeSpan.FromSeconds(30);

    [Fact]
    public void Is_refused_where_the_mode_is_off() => Assert.Equal(502, CodeOf(Given.Replica()));

    [Fact]
    public void Is_refused_by_a_primary() => Assert.Equal(500, CodeOf(Given.Primary().Failsafe("a", "b")));

    [Fact]
    public void Is_refused_by_a_server_that_may_be_writable_though_it_does_not_answer() => // Invariant S6
        Assert.Equal(500, CodeOf(Given.Primary().Failsafe("a", "b").NotAnswering()));

    [Fact]
    public void Is_refused_by_who_has_won_the_key_or_holds_a_lease()
    {
        Assert.Equal(
            503,
            CodeOf(
                Given
                    .Replica()
                    .Failsafe("a", "b")
                    .LeadBy("b")
                    .State(s => s.With(new() { HoldBackUntil = Instant.Never }))
            )
        );
        Assert.Equal(503, CodeOf(Given.Stopped().Failsafe("a", "b").WithLease(TimeSpan.Zero).StoreSilent()));
    }

    [Fact]
    public void Is_refused_while_a_promotion_is_under_way() =>
        Assert.Equal(
            503,
            CodeOf(Given.Replica().Failsafe("a", "b").StoreSilent().Job(new JobSpec.Promote(default, Given.Now)))
        );

    [Fact]
    public void Is_refused_where_the_store_shows_that_another_leads() =>
        Assert.Equal(503, CodeOf(Given.Replica().Failsafe("a", "b").LeadBy("c")));

    /// <summary>The pending request could acquire the lock after the promise has been made.</summary>
    [Fact]
    public void Waits_for_the_answer_to_a_request_for_the_key() =>
        Assert.Equal(
            ReasonId.LeaseRequestUnderWay,
            Decide(
                Given
                    .Replica()
                    .Failsafe("a", "b")
                    .StoreSilent()
                    .State(s => s.With(new() { StoreRequest = StoreRequest.Acquiring }))
            ).Reason.Id
        );

    /// <summary>A promise that is not saved would be lost in a restart of the agent.</summary>
    [Fact]
    public async Task Is_not_confirmed_when_it_cannot_be_saved()
    {
        var wake = new WakeUp();
        var node = new LiveNode(new(new("b"), "demo", "", "", null), wake);
        var background = new Background(wake, new(TimeProvider.System, NullLogger.Instance));
        var effects = new FailsafeEffects(
            new NoPeers(),
            new PromisesInMemory { IsFull = true },
            node,
            background,
            TimeProvider.System,
            NullLogger.Instance
        );
        var asked = new OperatorRequest.Promise(new("a"), Ttl);
        var ticket = new Ticket(1, asked, Given.Now);
        effects.Promise(ticket, asked);
        Assert.Equal(503, Assert.IsType<TicketState.Finished>(await ticket.Finished).Code);
    }

    [Fact]
    public void Keeps_a_replica_from_the_key_also_when_an_operator_names_it()
    {
        var bound = Given.Replica().Failsafe("a", "b").Loss().HavingPromised(Ttl);
        Assert.Equal(ReasonId.HasPromised, Decider.Decide(bound).Decision.Reason.Id);
        Assert.Equal(ReasonId.HasPromised, Decider.Decide(bound.Requested("", "b")).Decision.Reason.Id);
    }

    [Fact]
    public void Holds_though_the_mode_is_switched_off()
    {
        var bound = Given
            .Replica()
            .Failsafe("a", "b")
            .Loss()
            .HavingPromised(Ttl)
            .Settings(s => s with { Failsafe = false });
        Assert.Equal(ReasonId.HasPromised, Decider.Decide(bound).Decision.Reason.Id);
    }

    [Fact]
    public void Ends_with_its_time() =>
        Assert.NotEqual(
            ReasonId.HasPromised,
            Decider.Decide(Given.Replica().Failsafe("a", "b").Loss().HavingPromised(TimeSpan.Zero)).Decision.Reason.Id
        );

    [Fact]
    public void Is_never_shortened_by_a_later_one()
    {
        var state = new NodeState()
            .After(new PromiseGiven(new(new("a"), Given.Now, Given.Now + Ttl)))
            .After(new PromiseGiven(new(new("a"), Given.Now, Given.Now + TimeSpan.FromSeconds(5))));
        Assert.Equal(Given.Now + Ttl, state.Failsafe.Promise!.Until);
    }

    /// <summary>
    /// If the leader switches over soon after an outage, the candidate need not wait for its promise to expire.
    /// </summary>
    [Fact]
    public void Ends_when_a_leader_seen_since_gives_the_key_away()
    {
        var led = Given
            .Replica()
            .Failsafe("a", "b")
            .HavingPromised(Ttl)
            .Store(c => c with { Members = [.. c.Members.Select(m => m with { LeaseId = 77 })] });
        var seen = After.Readings(led);
        var released = After.Readings(led.Copy().State(_ => seen).NobodyLeads());
        Assert.Null(released.Failsafe.Promise);

        // The lease has expired, which also removes the leader's member key.
        var expired = After.Readings(
            led.Copy()
                .State(_ => seen)
                .NobodyLeads()
                .Store(c => c with { Members = [.. c.Members.Where(m => m.Name.Value != "a")] })
        );
        Assert.NotNull(expired.Failsafe.Promise);
    }

    [Fact]
    public void Is_not_asked_of_who_is_not_listed_so_that_one_does_not_lead_either()
    {
        var led = Given.Replica().Failsafe("a", "c");
        var state = After.Readings(led);
        var view = led.Copy().State(_ => state).Loss();
        Assert.True(After.Readings(view).Failsafe.IsUnlisted);

        // The leader may not know that the mode was turned off, and the DCS may have lost the list.
        Assert.True(After.Readings(view.Copy().Settings(s => s with { Failsafe = false })).Failsafe.IsUnlisted);
        Assert.True(After.Readings(view.Copy().Store(c => c with { Failsafe = null })).Failsafe.IsUnlisted);
        Assert.False(
            After.Readings(view.Copy().Store(c => c with { Failsafe = c.Failsafe!.Clear() })).Failsafe.IsUnlisted
        );
    }

    private static int CodeOf(Given given) =>
        Decide(given) switch
        {
            Decision.Refuse refuse => refuse.Code,
            Decision.Admit => 200,
            var other => throw new InvalidOperationException($"{other}"),
        };

    private static Decision Decide(Given given) =>
        Decider.Decide(given.Asked(new OperatorRequest.Promise(new("a"), Ttl))).Decision;
}
