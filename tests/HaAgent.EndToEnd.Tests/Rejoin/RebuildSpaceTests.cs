using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Rejoin;

public class RebuildSpaceTests : ClusterTestBase
{
    [Theory]
    [InlineData(1000, "its replacement is streaming")]
    [InlineData(200, "has no room for another")]
    public async Task KeepsOldData_OnlyIfTheDiskHasRoom(int mebibytes, string message)
    {
        var leader = await StartAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                VolumeMebibytes = mebibytes,
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);

        await ReinitializeAsync(replica);

        await AssertRebuiltAsync(replica, message);
    }

    [Fact]
    public async Task DeletesOldData_WhenTheDiskFillsDuringTheCopy()
    {
        var leader = await StartAsync(
            new()
            {
                Nodes = 2,
                UseWitness = false,
                VolumeMebibytes = 700,
            }
        );
        var replica = Cluster.Nodes.Single(node => node != leader);
        AddFile(replica, mebibytes: 120);
        AddFile(leader, mebibytes: 540);

        await ReinitializeAsync(replica);

        await AssertRebuiltAsync(replica, "its replacement needs the space");
    }

    private static void AddFile(TestNode node, int mebibytes)
    {
        using var file = File.Create(Path.Join(node.DataDirectory, "ballast"));
        var block = new byte[1 << 20];
        for (var i = 0; i < mebibytes; i++)
        {
            file.Write(block);
        }
    }

    private async Task ReinitializeAsync(TestNode replica) =>
        (await Cluster.Ctl.RunAsync(["reinit", Cluster.Scope, replica.Name, "--force"])).EnsureSuccess();

    private async Task AssertRebuiltAsync(TestNode replica, string message)
    {
        await Eventually.HoldsAsync($"the log contains: {message}", LongTimeout, () =>
            replica.ReadAgentLog().Any(line => line.Contains(message, StringComparison.Ordinal))
        );
        await Cluster.WaitUntilStreamingAsync(replica, LongTimeout);
        Assert.Empty(Directory.GetDirectories(replica.RootDirectory, "*.replaced-*"));
    }
}
