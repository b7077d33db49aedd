using HaAgent.Core.Node;
using HaAgent.Core.State.Repair;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Runtime.Housekeeping;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Housekeeping;

/// <summary>
/// Tests the configuration of a replica whose timeline has the same ID as the leader's, but may have a different
/// history (a timeline collision). Streaming would overwrite the WAL that the divergence check needs to detect a
/// collision.
/// </summary>
public class SameTimelineIdConfigurationTests
{
    [Fact]
    public void DoesNotFollowLeader_BeforeDivergenceCheck()
    {
        Assert.Null(ConfigurationTask.GetIfDue(Replica()));
        Assert.Equal("a", GetUpstreamName(Replica().WithState(s => s.With(new() { Rewind = RewindState.Idle }))));
    }

    /// <summary>
    /// The check may never succeed, for example if the leader rejects the login. Most replicas have not diverged, so
    /// the replica streams anyway.
    /// </summary>
    [Fact]
    public void FollowsLeader_WhenDivergenceCheckFailed() =>
        Assert.Equal("a", GetUpstreamName(Replica().WithState(s => s.With(new() { RepairFailedAt = Given.Now }))));

    [Fact]
    public void StopsStreaming_AfterTimelineCollision()
    {
        var collided = Replica()
            .WithState(s =>
                s.With(
                    new()
                    {
                        Rewind = RewindState.Failed,
                        HasTimelineCollision = true,
                        AppliedConfiguration = new(
                            4711,
                            AsPrimary: false,
                            new Upstream(new("a"), "postgres://a:5432/postgres"),
                            0
                        ),
                    }
                )
            );
        Assert.Null(GetUpstreamName(collided));
    }

    private static Given Replica() =>
        Given
            .Replica()
            .With(current =>
                current with
                {
                    Postgres = current.Postgres with
                    {
                        Sql = (SqlReading.Answered)current.Postgres.Sql with
                        {
                            Timeline = new(2),
                            ReplicationState = ReplicationState.None,
                        },
                    },
                }
            )
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { Timeline = new(2) })] })
            .WithState(s => s.With(new() { Rewind = RewindState.CheckDue }));

    private static string? GetUpstreamName(NodeView view) =>
        Assert.IsType<HousekeepingTask.ApplyConfiguration>(ConfigurationTask.GetIfDue(view)).Plan.Follow?.Name.Value;
}
