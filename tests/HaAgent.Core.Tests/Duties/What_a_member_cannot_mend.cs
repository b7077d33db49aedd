using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

public class What_a_member_cannot_mend
{
    private static readonly JobSpec.BaseBackup Copy = new(new(new("a"), "postgres://a"), SourceLeads: true);

    /// <summary>The member record is public, and a command's output may contain a password.</summary>
    [Fact]
    public void Is_published_without_the_words_of_any_program()
    {
        Assert.Contains(
            "\"trouble\":\"replica creation failed after 2 attempts; see the member's log\"",
            MemberRecordDuty.Json(Failing(2), new(new("b"), "demo", "postgres://b", "http://b", null)),
            StringComparison.Ordinal
        );
        var stopped = Given
            .Stopped()
            .State(s => s.With(new() { StartFailed = new(Given.Now, AsPrimary: false, "password=secret") }));
        Assert.Equal("PostgreSQL does not start; see the member's log", Trouble.Of(stopped));
        Assert.Null(Trouble.Of(Given.Replica()));
        Assert.Null(Trouble.Of(Given.EmptyDirectory()));
    }

    [Fact]
    public void Includes_a_rewind_that_does_not_begin() =>
        Assert.StartsWith(
            "the data directory could not be rewound",
            Trouble.Of(
                Given
                    .Stopped()
                    .Settings(s => s with { UsePgRewind = true })
                    .State(s => s.With(new() { Rewind = RewindState.Needed, RepairFailedAt = Given.Now }))
            ),
            StringComparison.Ordinal
        );

    [Fact]
    public void Includes_data_that_has_left_the_history_where_no_setting_allows_the_repair()
    {
        var diverged = Given.Replica().State(s => s.With(new() { Rewind = RewindState.Needed }));
        Assert.StartsWith(
            "the timeline has diverged from the leader",
            Trouble.Of(diverged.Copy().Settings(s => s with { UsePgRewind = false })),
            StringComparison.Ordinal
        );
        Assert.Null(Trouble.Of(diverged.Settings(s => s with { UsePgRewind = true })));
    }

    [Fact]
    public void Includes_a_rewind_that_failed_until_the_server_follows_another_history()
    {
        var failed = Given
            .Replica()
            .State(s => s.With(new() { Rewind = RewindState.Failed }))
            .Settings(s => s with { UsePgRewind = true });
        Assert.StartsWith("pg_rewind failed", Trouble.Of(failed), StringComparison.Ordinal);
        Assert.Equal(PostgresState.Diverged, PublishedState.State(failed));

        var proven = new Lineage().Compared(new(new("a"), new(2), new(2)), hasLeft: true).Broken();
        Assert.Equal(RewindState.Failed, proven.Streams(shared: null).State);
        Assert.Equal(RewindState.CheckDue, proven.Streams((new("c"), new(3))).State);
        Assert.Equal(RewindState.CheckDue, new Lineage().InDoubt().Broken().Streams(shared: null).State);
    }

    [Fact]
    public void Includes_rows_of_a_former_primary_that_only_tries_to_stream()
    {
        var former = new Lineage().Writes(new(1));
        Assert.True(former.Streams(shared: null).MayHaveOwnRows);
        Assert.False(former.Streams((new("a"), new(2))).MayHaveOwnRows);
        Assert.False(former.Compared(new(new("a"), new(2), new(2)), hasLeft: false).MayHaveOwnRows);
    }

    [Fact]
    public void Keeps_readers_from_a_former_primary_only_while_another_leads()
    {
        var former = Given
            .Replica()
            .LeadBy("c")
            .State(s => s.With(new() { Rewind = RewindState.CheckDue, MayHaveOwnRows = true }));
        Assert.True(PublishedState.RefusesReaders(former));
        Assert.Equal(PostgresState.Running, PublishedState.State(former));
        Assert.False(PublishedState.RefusesReaders(former.Copy().NobodyLeads()));
        Assert.False(PublishedState.RefusesReaders(former.Copy().Paused()));
        Assert.False(PublishedState.RefusesReaders(former.Copy().OfStandbyCluster()));
        Assert.False(
            PublishedState.RefusesReaders(
                Given.Replica().LeadBy("c").State(s => s.With(new() { Rewind = RewindState.CheckDue }))
            )
        );
    }

    [Fact]
    public void Is_tried_again_after_a_wait_that_doubles_up_to_ten_minutes()
    {
        var waits = Enumerable.Range(1, 9).Select(count => NewCopy.NextAt(Failing(count)) - Given.Now);
        Assert.Equal([10, 20, 40, 80, 160, 320, 600, 600, 600], waits.Select(wait => wait!.Value.TotalSeconds));
    }

    [Theory]
    [InlineData(0, 10)]
    [InlineData(5, 50)]
    public void Is_tried_soon_when_the_last_try_has_cost_little(int tookSeconds, int waitSeconds) =>
        Assert.Equal(Given.Now + TimeSpan.FromSeconds(waitSeconds), NewCopy.NextAt(Failing(7, tookSeconds)));

    /// <summary>Scenario: a disk was full for a while, and then the source crashed during a base backup.</summary>
    [Fact]
    public void Does_not_wait_longer_for_earlier_tries_that_cost_nothing() =>
        Assert.Equal(Given.Now + TimeSpan.FromSeconds(20), NewCopy.NextAt(FailingAfter([0, 0, 0, 0, 0, 0, 0, 19])));

    /// <summary>Scenario: each base backup crashes the source, so the next attempt fails immediately.</summary>
    [Fact]
    public void Does_not_forget_costly_tries_after_one_that_cost_nothing() =>
        Assert.Equal(
            Given.Now + TimeSpan.FromSeconds(80),
            NewCopy.NextAt(FailingAfter([3600, 0, 3600, 0, 3600, 0, 3600]))
        );

    [Fact]
    public void Waits_for_a_loop_wait_that_was_raised_meanwhile() =>
        Assert.Equal(
            TimeSpan.FromSeconds(60),
            Failing(2).State.Server.FailedCopies.WaitUnder(new("a"), TimeSpan.FromSeconds(60))
        );

    [Fact]
    public void Is_tried_soon_when_another_leads() =>
        Assert.Equal(Given.Now + TimeSpan.FromSeconds(10), NewCopy.NextAt(Given.Of(Failing(7)).LeadBy("c")));

    [Fact]
    public void Is_forgotten_when_the_operator_asks_for_a_copy_or_one_has_come_off()
    {
        var state = Failing(3).State;
        Assert.Equal(
            0,
            state.After(new OperationBegan(new Reinitialization(FromLeader: false))).Server.FailedCopies.Count
        );
        Assert.Equal(0, state.After(Ended(new JobResult.Started(StartOutcome.Running, ""))).Server.FailedCopies.Count);
        Assert.Equal(3, state.After(Ended(new JobResult.Cancelled())).Server.FailedCopies.Count);
        var again = Given.EmptyDirectory().State(_ => After.Readings(Given.EmptyDirectory())).Build().State;
        Assert.Equal(
            new FailedCopies(2, new("a"), TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(20)),
            again
                .After(Ended(new JobResult.Failed("why")))
                .After(Ended(new JobResult.Failed("why")))
                .Server.FailedCopies
        );
    }

    private static NodeView Failing(int count, int afterSeconds = 3600) =>
        FailingAfter(Enumerable.Repeat(afterSeconds, count));

    /// <summary>Returns the view after failed attempts with the given durations.</summary>
    private static NodeView FailingAfter(IEnumerable<int> seconds)
    {
        var loopWait = Given.EmptyDirectory().Build().Settings.LoopWait;
        var copies = seconds.Aggregate(default(FailedCopies), (before, took) =>
            before.AndAnother(new("a"), TimeSpan.FromSeconds(took), loopWait)
        );
        return Given.EmptyDirectory().State(s => s.With(new() { RepairFailedAt = Given.Now, FailedCopies = copies }));
    }

    private static JobEnded Ended(JobResult result) =>
        new(Copy, result, Given.EmptyDirectory().Build().Settings, Given.Now, TimeSpan.FromSeconds(3));
}
