using HaAgent.Core.Tests.Fakes;
using HaAgent.Model.Settings;
using HaAgent.Runtime.Effects;

namespace HaAgent.Core.Tests.Effects;

/// <summary>Tests the job that shuts the primary down when its cluster becomes a standby cluster.</summary>
public class DemotionStopTests
{
    [Fact]
    public async Task ArchivesShutdownCheckpoint_WhenFencedDuringShutdown()
    {
        var server = new FakeStoppingServer(shutsDownAfter: TimeSpan.Zero);
        var beforeStop = new BeforeStopScript(server, new RecordingScripts(), new FixedSettings(HaSettings.Default));
        using var fencing = new CancellationTokenSource();

        await new JobSteps(server, beforeStop, server.Clock).StopForDemotionAsync(FenceWhileStopping, fencing.Token);

        Assert.True(server.HasArchivedShutdownCheckpoint);

        void FenceWhileStopping(string phase)
        {
            if (phase == "stopping")
            {
                fencing.Cancel();
            }
        }
    }
}
