using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

public class FullRunDirectoryTests : ClusterTestBase
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LeadsWithoutGuardAndReportsIt(bool lacksInodes)
    {
        var reason = await SmallVolume.GetUnavailableReasonAsync();
        Assert.SkipWhen(reason is not null, reason ?? "");
        var node = await StartAsync(new ClusterOptions { Nodes = 1 });
        await node.StopAsync(LongTimeout);
        var directory = Directory.CreateDirectory(Path.Combine(node.RootDirectory, "full")).FullName;
        using var volume = await SmallVolume.MountAsync(directory, mebibytes: 1);
        ServiceUser.TakeOwnership(directory);
        volume.Fill();
        if (lacksInodes)
        {
            // The root directory and the filler need one inode each.
            string[] arguments = ["-o", "remount,nr_inodes=2", directory];
            (await CommandRunner.RunAsync("mount", arguments, ShortTimeout)).EnsureSuccess();
        }

        var overrides = new JsonObject { ["haagent"] = new JsonObject { ["run_dir"] = directory } };
        node.WriteConfiguration(node.Configuration with { LocalOverrides = overrides });

        node.Start();

        await Cluster.WaitForLeaderAsync(LongTimeout);
        await AssertWritableAsync(node.Name);
        await Eventually.HoldsAsync("the member key has the finding", LongTimeout, async () =>
            (await Cluster.ReadDcsKeyAsync($"members/{node.Name}"))!.Value.Contains(
                "guard_missing",
                StringComparison.Ordinal
            )
        );
        await node.StopAsync(LongTimeout);
    }
}
