using HaAgent.Core.Decisions;
using HaAgent.Core.State.Repair;
using HaAgent.Core.State.Server;
using HaAgent.Model.Values;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Repair;

/// <summary>Tests when a repair may discard diverged WAL that cannot be saved.</summary>
public class DivergedWalRequirementTests
{
    [Theory]
    [InlineData(true, true, false, true)]
    [InlineData(false, false, false, false)] // An asynchronous cluster.
    [InlineData(true, false, false, false)] // Synchronous mode was turned on after the failover.
    [InlineData(true, true, true, false)]
    public void SaveIsOptional_OnlyAfterUnforcedElectionFromSyncKey(
        bool isSynchronous,
        bool wasSynchronous,
        bool wasForced,
        bool expected
    )
    {
        var timeline = new Timeline(1);
        var acknowledged = wasSynchronous ? new WalPosition(timeline, Given.DefaultLsn) : WalPosition.Unknown;
        var given = Given
            .Stopped()
            .WithLeader("a")
            .WithState(state => state.With(new() { Rewind = RewindState.Needed }))
            .WithState(state =>
                state with
                {
                    Data = state.Data.WithRecord(state.Data.Record with { Acknowledged = acknowledged }),
                }
            )
            .WithCluster(cluster =>
                cluster with
                {
                    Timelines = cluster.Timelines with { LeftByForce = wasForced ? [timeline] : [] },
                }
            );
        given = isSynchronous ? given.WithSyncStandbys(0, "c") : given;

        var rewind = DecideJob(given.Copy().WithSettings(settings => settings with { UsePgRewind = true }));
        var removal = DecideJob(
            given.WithSettings(settings =>
                settings with
                {
                    UsePgRewind = false,
                    RemoveDataDirectoryOnDivergedTimelines = true,
                }
            )
        );

        Assert.Equal(expected, Assert.IsType<JobSpec.Rewind>(rewind).LeaderHasAllCommits);
        Assert.Equal(expected, Assert.IsType<JobSpec.Discard>(removal).LeaderHasAllCommits);
    }

    private static JobSpec DecideJob(Given given) =>
        Assert.IsType<Decision.StartJob>(Decider.Decide(given).Decision).Job;
}
