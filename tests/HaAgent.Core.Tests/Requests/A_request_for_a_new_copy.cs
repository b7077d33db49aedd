using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Operations;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;
using HaAgent.Core.Tests.Decisions;

namespace HaAgent.Core.Tests.Requests;

public class A_request_for_a_new_copy
{
    [Fact]
    public void Is_forgotten_when_nobody_leads_any_more_and_nothing_was_removed() =>
        Assert.Null(
            After
                .Readings(
                    Given.Replica().NobodyLeads().State(s => s.With(new() { Operation = new Reinitialization(false) }))
                )
                .Operation
        );

    [Fact]
    public void Is_kept_when_everything_was_removed() =>
        Assert.NotNull(
            After
                .Readings(
                    Given
                        .EmptyDirectory()
                        .NobodyLeads()
                        .State(s => s.With(new() { Operation = new Reinitialization(false) }))
                )
                .Operation
        );

    [Theory]
    [InlineData(false, "c")]
    [InlineData(true, "a")]
    public void Takes_its_source_as_it_was_told(bool fromLeader, string source)
    {
        var copy = Assert.IsType<JobSpec.BaseBackup>(
            Given
                .EmptyDirectory()
                .State(s => s.With(new() { Operation = new Reinitialization(fromLeader) }))
                .Store(c =>
                    c with
                    {
                        Members =
                        [
                            .. c.Members.Select(m =>
                                m.Name.Value == "c" ? m with { Tags = m.Tags with { CloneFrom = true } } : m
                            ),
                        ],
                    }
                )
                .Decided<Decision.StartJob>()
                .Job
        );
        Assert.Equal((source, "reinitialize"), (copy.Source!.Name.Value, copy.Label));
    }

    [Fact]
    public void Is_shown_as_a_copy_from_its_first_step_on() =>
        Assert.Equal(
            PostgresState.CreatingReplica,
            PublishedState.State(
                Given
                    .Replica()
                    .State(s => s.With(new() { Operation = new Reinitialization(false) }))
                    .Job(new JobSpec.Stop("reinitialize", AtOnce: true))
            )
        );

    [Fact]
    public void Stops_nothing_before_another_is_the_running_primary() => // Invariant S5
        Given
            .Replica()
            .State(s => s.With(new() { Operation = new Reinitialization(false) }))
            .Store(c => c with { Members = [.. c.Members.Select(m => m with { Role = "replica" })] })
            .MustDecide<Decision.Wait>(ReasonId.Following);

    /// <summary>
    /// During a pause, a server of another cluster may keep running. Its data would never be removed, so it must not be
    /// stopped either.
    /// </summary>
    [Fact]
    public void Is_refused_over_the_data_of_another_cluster() =>
        Assert.Contains(
            "belongs to another cluster",
            Given
                .Replica()
                .Paused()
                .Store(c => c with { Initialize = "9999999999999" })
                .Asked(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
                .MustDecide<Decision.Refuse>(ReasonId.RequestRefused)
                .Text,
            StringComparison.Ordinal
        );
}
