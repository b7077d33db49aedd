using HaAgent.Core.Loop;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using Microsoft.Extensions.Logging.Abstractions;

namespace HaAgent.Core.Tests.Loop;

public class What_a_node_publishes
{
    private readonly StatusBoard _board = new();
    private readonly StatusPublisher _publisher;

    public What_a_node_publishes() =>
        _publisher = new(
            _board,
            new(new("b"), "demo", "postgres://b:5432/postgres", "http://b:8008/patroni", null),
            new(NullLogger.Instance),
            new(),
            new(TimeProvider.System, NullLogger.Instance),
            TimeProvider.System
        );

    [Fact]
    public void Of_a_silent_store_is_what_it_said_last_and_until_when_that_is_recent()
    {
        Publish(Given.Replica());
        var status = Publish(
            Given.Replica().StoreSilent().With(v => v with { At = Given.Now + TimeSpan.FromSeconds(20) })
        );
        Assert.Null(status.Cluster); // there is no current snapshot
        Assert.Equal("a", status.ClusterAt(Given.Now + TimeSpan.FromSeconds(29.9))?.LeaderName.Value);
        Assert.Null(status.ClusterAt(Given.Now + TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public void Of_a_replica_that_hangs_is_how_it_replicated()
    {
        Assert.Equal("streaming", Publish(Given.Replica()).LastReplicationState);
        Assert.Equal("streaming", Publish(Given.Replica().NotAnswering()).LastReplicationState);
        Assert.Null(
            Publish(
                Given.Replica().NotAnswering().State(s => s.With(new() { PromoteIssued = true }))
            ).LastReplicationState
        );
        Assert.Null(
            Publish(
                Given
                    .Replica()
                    .NotAnswering()
                    .With(v =>
                        v with
                        {
                            Postgres = v.Postgres with { Process = new ServerProcess.Running(4712, v.At) },
                        }
                    )
            ).LastReplicationState
        );
    }

    [Theory]
    [InlineData(ControlState.ShutDown, PostgresState.Stopped)]
    [InlineData(ControlState.ShutDownInRecovery, PostgresState.Stopped)]
    [InlineData(ControlState.InProduction, PostgresState.Crashed)]
    [InlineData(ControlState.InArchiveRecovery, PostgresState.Crashed)]
    [InlineData(ControlState.ShuttingDown, PostgresState.Crashed)]
    public void Of_a_server_that_somebody_else_ended_is_what_its_control_file_tells(
        ControlState found,
        PostgresState told
    )
    {
        var ended = Given
            .Stopped()
            .Paused()
            .State(s => s.With(new() { RoleEstablished = true }))
            .With(v =>
                v with
                {
                    Postgres = v.Postgres with
                    {
                        Directory = (DataDirectory.Initialized)v.Postgres.Directory with { State = found },
                    },
                }
            );
        Assert.Equal(told, Publish(ended).State);
    }

    private NodeStatus Publish(NodeView view)
    {
        _publisher.Publish(view, Decider.Decide(view), nextRun: default);
        return _board.Latest!;
    }
}
