using HaAgent.Core.Decisions;
using HaAgent.Core.Node;
using HaAgent.Core.Reasons;
using HaAgent.Core.Rules.Requests;
using HaAgent.Core.State.Requests;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Requests;

public class ReinitializeRequestTests
{
    [Fact]
    public void IsAborted_WhenLeaderIsLostBeforeDataIsRemoved() =>
        Assert.Null(
            StateAfter
                .Readings(
                    Given
                        .Replica()
                        .WithoutLeader()
                        .WithState(s => s.With(new() { Procedure = new Reinitialization(false) }))
                )
                .Procedure
        );

    [Fact]
    public void Continues_WhenLeaderIsLostAfterDataIsRemoved() =>
        Assert.NotNull(
            StateAfter
                .Readings(
                    Given
                        .EmptyDirectory()
                        .WithoutLeader()
                        .WithState(s => s.With(new() { Procedure = new Reinitialization(false) }))
                )
                .Procedure
        );

    [Theory]
    [InlineData(false, "c")]
    [InlineData(true, "a")]
    public void UsesRequestedSource(bool fromLeader, string source)
    {
        var backup = Assert.IsType<JobSpec.BaseBackup>(
            Given
                .EmptyDirectory()
                .WithState(s => s.With(new() { Procedure = new Reinitialization(fromLeader) }))
                .WithCluster(c =>
                    c with
                    {
                        Members =
                        [
                            .. c.Members.Select(m =>
                                m.Name.Value == "c"
                                    ? m with
                                    {
                                        Tags = m.Tags with { CloneFrom = true },
                                        ReplicationState = ReplicationState.Streaming,
                                    }
                                    : m
                            ),
                        ],
                    }
                )
                .AssertDecisionType<Decision.StartJob>()
                .Job
        );
        Assert.Equal((source, "reinitialize"), (backup.Source!.Name.Value, backup.Label));
    }

    [Fact]
    public void PublishesCreatingReplicaState_WhileServerIsStillStopping() =>
        Assert.Equal(
            PostgresState.CreatingReplica,
            PublishedState.GetState(
                Given
                    .Replica()
                    .WithState(s => s.With(new() { Procedure = new Reinitialization(false) }))
                    .WithJob(new JobSpec.Stop("reinitialize", Immediate: true))
            )
        );

    [Theory]
    [InlineData(StartOutcome.Running)]
    [InlineData(StartOutcome.Failed)]
    public void ReportsANewReplica_FromItsCreationUntilTheNextRequest(StartOutcome firstStart)
    {
        var state = Given.EmptyDirectory().Build().State;
        Assert.False(state.Server.HasCreatedReplica);

        var backup = new JobSpec.BaseBackup(new(new("a"), "postgres://a"), IsSourceLeader: true);
        state = StateAfter.Job(state, backup, new JobResult.Started(firstStart, ""));
        Assert.True(state.Server.HasCreatedReplica);

        state = state.Apply(new ProcedureStarted(new Reinitialization(FromLeader: false)));
        Assert.False(state.Server.HasCreatedReplica);
    }

    [Fact]
    public void KeepsReplicaRunning_UntilLeaderIsPrimary() => // Invariant S5
        Given
            .Replica()
            .WithState(s => s.With(new() { Procedure = new Reinitialization(false) }))
            .WithCluster(c => c with { Members = [.. c.Members.Select(m => m with { Role = PostgresRole.Replica })] })
            .AssertDecision<Decision.Wait>(ReasonId.Following);

    /// <summary>
    /// During a pause, a server with another cluster's data may keep running. The agent never removes such data, so it
    /// must not stop the server for a reinitialization either.
    /// </summary>
    [Fact]
    public void IsRejected_WhenDataBelongsToAnotherCluster() =>
        Assert.Contains(
            "belongs to another cluster",
            Given
                .Replica()
                .Paused()
                .WithCluster(c => c with { Initialize = "9999999999999" })
                .WithRestRequest(new OperatorRequest.Reinitialize(Force: true, FromLeader: false))
                .AssertDecision<Decision.RejectRequest>(ReasonId.RequestRejected)
                .Text,
            StringComparison.Ordinal
        );
}
