using HaAgent.Core.State.Server;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Effects;

/// <summary>Tests the job that shuts the primary down when its cluster becomes a standby cluster.</summary>
public class DemotionStopTests
{
    [Fact]
    public async Task TerminatesLaggingWalSenders_WhenTheShutdownHangs()
    {
        var server = new FakeStoppingServer(shutsDownAfter: null);

        await server.CreateSteps().StopForDemotionAsync(CancellationToken.None);

        Assert.True(server.HasTerminatedLaggingWalSenders);
        Assert.False(server.HasTerminatedWalSenders); // The standby cluster still needs the last one.
    }

    [Fact]
    public async Task ArchivesShutdownCheckpoint_WhenFencedDuringShutdown()
    {
        var server = new FakeStoppingServer(shutsDownAfter: TimeSpan.Zero);
        using var fencing = new CancellationTokenSource();

        await server.CreateSteps(FenceWhileStopping).StopForDemotionAsync(fencing.Token);

        Assert.True(server.HasArchivedShutdownCheckpoint);

        void FenceWhileStopping(string description, JobPhase phase)
        {
            if (phase == JobPhase.Stopping)
            {
                fencing.Cancel();
            }
        }
    }
}
