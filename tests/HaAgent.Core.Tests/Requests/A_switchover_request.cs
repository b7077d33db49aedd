using HaAgent.Core.Cluster;
using HaAgent.Core.Effects;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Pump;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Decisions;
using HaAgent.Core.Tests.Loop;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Requests;

public class A_switchover_request
{
    private static Given Ask(string leader, string candidate) =>
        Given.Primary().Asked(new OperatorRequest.Switchover(new(leader), new(candidate)));

    [Fact]
    public void Asks_the_candidates_before_it_is_admitted() =>
        Ask("a", "b").MustDecide<Decision.AskPeers>(ReasonId.RequestCheckPeers);

    [Fact]
    public void Is_admitted_when_the_candidate_answers() =>
        Ask("a", "b").Says("b", 1).MustDecide<Decision.Admit>(ReasonId.RequestAdmitted);

    [Fact]
    public void Is_admitted_when_any_member_answers_and_none_is_named() =>
        Ask("a", "").SaysNothing("b").Says("c", 1).MustDecide<Decision.Admit>(ReasonId.RequestAdmitted);

    [Theory]
    [InlineData("c", "b", 412, "leader name does not match")]
    [InlineData("a", "z", 412, "candidate does not exists")]
    public void Is_refused_in_the_words_that_tools_know(string leader, string candidate, int code, string text)
    {
        var refuse = Ask(leader, candidate).MustDecide<Decision.Refuse>(ReasonId.RequestRefused);
        Assert.Equal((code, text), (refuse.Code, refuse.Text));
    }

    [Theory]
    [InlineData("b", "candidate name does not match with sync_standby", "c")]
    [InlineData("z", "candidate name does not match with sync_standby", "c")]
    [InlineData("", "switchover is not possible: can not find sync_standby")]
    public void Is_refused_where_the_next_leader_could_lack_commits(
        string candidate,
        string text,
        params string[] standbys
    )
    {
        var refuse = Given
            .Primary()
            .Synchronous(quorum: 0, standbys)
            .Asked(new OperatorRequest.Switchover(new("a"), new(candidate)))
            .MustDecide<Decision.Refuse>(ReasonId.RequestRefused);
        Assert.Equal((412, text), (refuse.Code, refuse.Text));
    }

    /// <summary>The pause may have begun after the REST handler checked for it.</summary>
    [Theory]
    [InlineData(true, "b", "Can't schedule switchover in the paused state")]
    [InlineData(false, "", "Switchover is possible only to a specific candidate in a paused state")]
    public void Is_refused_in_a_pause_that_has_just_begun(bool isScheduled, string candidate, string text)
    {
        var request = new OperatorRequest.Switchover(
            new("a"),
            new(candidate),
            isScheduled ? Given.Today.AddHours(1) : null
        );
        var refuse = Given.Primary().Paused().Asked(request).MustDecide<Decision.Refuse>(ReasonId.RequestRefused);
        Assert.Equal((400, text), (refuse.Code, refuse.Text));
    }

    [Fact]
    public void Is_refused_when_no_candidate_answers() =>
        Assert.Equal(
            "switchover is not possible: no good candidates have been found",
            Ask("a", "b").SaysNothing("b").MustDecide<Decision.Refuse>(ReasonId.RequestRefused).Text
        );

    [Fact]
    public void Is_refused_when_there_is_nobody_else() =>
        Assert.Equal(
            "switchover is not possible: cluster does not have members except leader",
            Ask("a", "")
                .Store(c => c with { Members = [Given.Member("a", "primary")] })
                .MustDecide<Decision.Refuse>(ReasonId.RequestRefused)
                .Text
        );

    [Fact]
    public void Is_refused_while_the_store_is_silent() =>
        Assert.Equal(503, Ask("a", "b").StoreSilent().MustDecide<Decision.Refuse>(ReasonId.RequestRefused).Code);

    [Fact]
    public void For_a_failover_without_a_leader_may_name_the_node_that_was_asked() =>
        Given
            .Replica()
            .NobodyLeads()
            .Asked(new OperatorRequest.Failover(new NodeName("b")))
            .MustDecide<Decision.Admit>(ReasonId.RequestAdmitted);

    [Fact]
    public void Is_refused_while_another_is_on_its_way_to_the_store() =>
        Refused(
            "switchover already in progress",
            Ask("a", "b")
                .With(view =>
                    view with
                    {
                        Requests =
                        [
                            new(1, new OperatorRequest.Switchover(new("a"), new("c")), view.At, Admitted: true),
                            view.Requests[0] with
                            {
                                Id = 2,
                            },
                        ],
                    }
                )
        );

    [Fact]
    public void Is_refused_while_another_waits_in_the_store_for_this_node() =>
        Refused("manual failover already in progress", Ask("a", "b").Requested("", "c"));

    /// <summary>
    /// During a pause, the request stays in the DCS until its candidate is primary, and the script may hang.
    /// </summary>
    [Fact]
    public void Takes_the_place_of_one_whose_candidate_asks_its_pre_promote_script() =>
        Given
            .Replica()
            .LeadBy("b")
            .WithLease(TimeSpan.Zero)
            .AskingBeforeAPromotion()
            .Paused()
            .Requested("", "b")
            .Job(new JobSpec.PrePromote(["ask"], TimeSpan.FromMinutes(5), new(98)))
            .Asked(new OperatorRequest.Failover(new NodeName("c")))
            .MustDecide<Decision.AskPeers>(ReasonId.RequestCheckPeers);

    [Fact]
    public void Is_refused_while_another_waits_in_the_store_for_a_leader_elsewhere() =>
        Refused(
            "switchover already in progress",
            Given.Replica().Requested("a", "c").Asked(new OperatorRequest.Switchover(new("a"), new("b")))
        );

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task That_the_store_did_not_confirm_may_be_carried_out_all_the_same(bool isScheduled)
    {
        var store = new StoreThatConfirmsNothing(isSilent: true);
        var mailbox = new Mailbox(TimeProvider.System);
        var wake = new WakeUp();
        var node = new LiveNode(new(new("a"), "batman", "", "", null), wake);
        var background = new Background(wake, new(TimeProvider.System, NullLogger.Instance));
        var failsafe = new FailsafeEffects(
            new NoPeers(),
            new PromisesInMemory(),
            node,
            background,
            TimeProvider.System,
            NullLogger.Instance
        );
        var effects = new RequestEffects(
            store,
            new FixedSettings(HaSettings.Default),
            mailbox,
            failsafe,
            jobs: null!,
            new LoopServices(node, background, TimeProvider.System, NullLogger.Instance)
        );
        var ticket = mailbox.Post(
            new OperatorRequest.Switchover(new("a"), new("b"), isScheduled ? Given.Today : null)
        )!; // The queue is empty, so this succeeds.

        effects.Admit(
            Given.Primary().Store(c => c with { Failover = c.Failover with { Version = new(99) } }),
            ticket.Id
        );

        var told = Assert.IsType<TicketState.Finished>(await ticket.Finished);
        Assert.Equal(503, told.Code);
        Assert.Contains(
            "did not confirm the request, but it may still be executed",
            told.Text,
            StringComparison.Ordinal
        );
        Assert.Equal([new DcsVersion(99)], store.WrittenOver); // The write must not replace a newer request.
    }

    [Fact]
    public void Takes_the_place_of_one_that_waits_for_a_leader_who_is_gone() =>
        Given
            .Replica()
            .NobodyLeads()
            .Requested("", "c")
            .Asked(new OperatorRequest.Failover(new NodeName("b")))
            .MustDecide<Decision.Admit>(ReasonId.RequestAdmitted);

    private static void Refused(string text, Given given)
    {
        var refuse = given.MustDecide<Decision.Refuse>(ReasonId.RequestRefused);
        Assert.Equal((503, text), (refuse.Code, refuse.Text));
    }
}
