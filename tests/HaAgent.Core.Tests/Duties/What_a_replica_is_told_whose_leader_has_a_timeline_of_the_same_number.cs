using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Upkeep;

namespace HaAgent.Core.Tests.Duties;

/// <summary>
/// A replica and its leader have the same timeline ID, but may have different timelines. Streaming would overwrite the
/// WAL that is needed to detect that.
/// </summary>
public class What_a_replica_is_told_whose_leader_has_a_timeline_of_the_same_number
{
    [Fact]
    public void Is_nothing_before_the_two_were_compared()
    {
        Assert.Null(ConfigurationDuty.Due(Replica()));
        Assert.Equal("a", Follows(Replica().State(s => s.With(new() { Rewind = RewindState.Idle }))));
    }

    /// <summary>The leader may reject the login permanently, and most replicas have not diverged.</summary>
    [Fact]
    public void Is_to_follow_when_the_comparison_has_failed() =>
        Assert.Equal("a", Follows(Replica().State(s => s.With(new() { RepairFailedAt = Given.Now }))));

    [Fact]
    public void Is_to_follow_nobody_once_the_two_are_known_to_differ()
    {
        var twin = Replica()
            .State(s =>
                s.With(
                    new()
                    {
                        Rewind = RewindState.Failed,
                        HasTwinTimeline = true,
                        Applied = new(4711, AsPrimary: false, new Upstream(new("a"), "postgres://a:5432/postgres"), 0),
                    }
                )
            );
        Assert.Null(Follows(twin));
    }

    private static Given Replica() =>
        Given
            .Replica()
            .With(v =>
                v with
                {
                    Postgres = v.Postgres with
                    {
                        Sql = (SqlReading.Answered)v.Postgres.Sql with { Timeline = new(2), ReplicationState = null },
                    },
                }
            )
            .Store(c => c with { Members = [.. c.Members.Select(m => m with { Timeline = new(2) })] })
            .State(s => s.With(new() { Rewind = RewindState.CheckDue }));

    private static string? Follows(NodeView view) =>
        Assert.IsType<Duty.Apply>(ConfigurationDuty.Due(view)).Plan.Follow?.Name.Value;
}
