using HaAgent.Core.Cluster;
using HaAgent.Core.Leadership;
using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Tests.Decisions;

public class A_pre_promote_script
{
    private const int Many = 20_000;
    private static readonly Lazy<NodeView[]> AnyWinners = new(() =>
        [.. Enumerable.Range(0, Many).Select(seed => AnyWinner(new Random(seed)))]
    );
    private static readonly JobSpec.PrePromote Asked = new(["ask"], TimeSpan.FromMinutes(5), new(98));

    private static Given Winner() => Given.Replica().LeadBy("b").WithLease(TimeSpan.Zero).AskingBeforeAPromotion();

    /// <summary>Builds a replica that holds the lock, with random changes that may prevent its promotion.</summary>
    private static NodeView AnyWinner(Random random)
    {
        var given = Winner()
            .WithLease(TimeSpan.FromSeconds(random.Next(31)))
            .State(s =>
                s.With(
                    new()
                    {
                        RenewAt = Given.Now + TimeSpan.FromSeconds(random.Next(4) - 1),
                        Promotion = (PromotionStep)random.Next(5),
                    }
                )
            );
        Action[] facts =
        [
            () => given.Paused(),
            () =>
                given.Requested(
                    random.Next(2) == 0 ? "" : "b",
                    random.Next(3) switch
                    {
                        0 => "",
                        1 => "b",
                        _ => "c",
                    }
                ),
            () => given.Requested("", "b"),
            () => given.Tags(t => t with { NoFailover = true }),
            () => given.Guard(g => g with { MissingSince = Given.Now - TimeSpan.FromSeconds(random.Next(40)) }),
            () => given.Guard(g => g with { Fired = true }),
            () => given.State(s => s.With(new() { ShutdownRequested = true })),
            () => given.State(s => s.With(new() { Rewind = RewindState.Failed })),
            () => given.NobodyLeads(),
            () => given.LeadBy("c"),
            () => given.NotAnswering(),
            () => given.StoreSilent(),
        ];
        foreach (var fact in facts)
        {
            if (random.Next(5) == 0)
            {
                fact();
            }
        }

        return given;
    }

    private static Given Asking() => Winner().Job(Asked);

    [Fact]
    public void Has_agreed_before_anything_is_promoted()
    {
        for (var seed = 0; seed < Many; seed++)
        {
            var view = AnyWinners.Value[seed];
            var promotes = Decider.Decide(view).Decision is Decision.StartJob { Job: JobSpec.Promote };
            Assert.False(
                promotes
                    && !view.Settings.Commands.PrePromote.IsEmpty
                    && view.State.Promotion.Step != PromotionStep.Agreed,
                $"seed {seed}"
            );
        }
    }

    /// <summary>Otherwise the script would be started and killed in a loop.</summary>
    [Fact]
    public void Is_never_begun_to_be_called_off_at_once()
    {
        var begun = 0;
        for (var seed = 0; seed < Many; seed++)
        {
            var view = AnyWinners.Value[seed];
            if (Decider.Decide(view).Decision is Decision.StartJob { Job: JobSpec.PrePromote script })
            {
                begun++;
                var next = Decider.Decide(view with { Job = new(1, script, view.At, "", null, false) });
                Assert.False(next.Decision is Decision.CancelJob, $"seed {seed}: {next}");
                Assert.True(
                    view.At < view.State.Leadership.Authority.FenceAt,
                    $"seed {seed}: the lease is too short for the promotion"
                );
            }
        }

        Assert.InRange(begun, Many / 200, Many);
    }

    [Fact]
    public void Is_called_off_when_its_answer_is_of_no_use_any_more()
    {
        CalledOff(Asking().LeadBy("c"));
        CalledOff(Asking().NobodyLeads());
        CalledOff(Asking().WithLease(TimeSpan.FromSeconds(30)).State(s => s.With(new() { RenewAt = Instant.Never })));
        CalledOff(Asking().Tags(t => t with { NoFailover = true }));
        CalledOff(Asking().Requested("", "c"));
        CalledOff(Asking().Requested("b", ""));
        CalledOff(Asking().Paused().OldPrimaryRuns()); // The member a was started as primary by hand.
        CalledOff(Given.Stopped().LeadBy("b").WithLease(TimeSpan.Zero).Job(Asked));

        static void CalledOff(Given given) => given.MustDecide<Decision.CancelJob>(ReasonId.PrePromoteCalledOff);
    }

    [Fact]
    public void Is_left_alone_while_it_may_still_matter()
    {
        GoesOn(Asking());
        GoesOn(Asking().NotAnswering()); // Invariant S6
        GoesOn(Asking().StoreSilent());
        GoesOn(
            Asking()
                .WithLease(TimeSpan.FromSeconds(25))
                .State(s => s.With(new() { RenewAt = Given.Now + TimeSpan.FromSeconds(1) }))
        );
        GoesOn(Asking().Requested("", "b"));
        GoesOn(Asking().Requested("a", "c")); // This request was meant for the previous leader.
        GoesOn(Asking().OldPrimaryGone().Paused());
        GoesOn(Asking().Paused().Requested("", "b"));
        // This request is older than the script.
        GoesOn(Winner().Requested("", "c").Job(Asked with { Request = new(99) }));

        static void GoesOn(Given given) => given.MustDecide<Decision.Wait>(ReasonId.JobRunning);
    }

    [Fact]
    public void Is_followed_by_the_promotion_though_a_pause_has_begun()
    {
        var agreed = Winner()
            .WithReservedTimeline()
            .OldPrimaryGone()
            .Paused()
            .State(s => s.With(new() { Promotion = PromotionStep.Agreed }));
        Assert.IsType<JobSpec.Promote>(agreed.MustDecide<Decision.StartJob>(ReasonId.PromoteWonTheLease).Job);

        Winner()
            .Paused()
            .OldPrimaryRuns() // The member a has since been started by hand (invariant S1).
            .State(s => s.With(new() { Promotion = PromotionStep.Agreed }))
            .MustDecide<Decision.ReleaseLease>(ReasonId.PauseReleaseNotPrimary);

        // The approval ends with the promotion. If an operator later makes the server a standby, it is not promoted
        // again.
        var leads = After.Readings(Given.Primary("b").State(s => s.With(new() { Promotion = PromotionStep.Agreed })));
        Winner()
            .OldPrimaryGone()
            .Paused()
            .State(s => s.With(new() { Promotion = leads.Promotion.Step }))
            .MustDecide<Decision.ReleaseLease>(ReasonId.PauseReleaseNotPrimary);
    }

    [Fact]
    public void Speaks_of_one_lease_only()
    {
        var agreed = Said(new JobResult.Done());
        Assert.Equal(PromotionStep.Agreed, agreed.Promotion.Step);
        Assert.Equal(PromotionStep.Refused, Said(new JobResult.Failed("exit code 1")).Promotion.Step);
        Assert.Equal(PromotionStep.CalledOff, Said(new JobResult.Cancelled()).Promotion.Step);

        var held = new LeaseAnswer(LeaseOutcome.Held, Given.Now, TimeSpan.FromSeconds(30), "");
        Assert.Equal(
            PromotionStep.Agreed,
            After.Lease(agreed, HaSettings.Default, StoreRequest.Renewing, held, Given.Now).Promotion.Step
        );
        Assert.Equal(
            PromotionStep.Untried,
            After.Lease(agreed, HaSettings.Default, StoreRequest.Acquiring, held, Given.Now).Promotion.Step
        );
        Assert.Equal(PromotionStep.Untried, After.Readings(Winner().LeadBy("c").State(_ => agreed)).Promotion.Step);

        static NodeState Said(JobResult result) =>
            After.Job(((NodeView)Winner()).State, HaSettings.Default, Asked, result, Given.Now);
    }
}
