using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ListCommandTests
{
    [Fact]
    public async Task PrintsSeveralClustersInOrder()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers(), "a")
            .WithCluster("b", SampleClusters.ThreeMembers())
            .RunAsync("list", "a", "b");
        Assert.True(
            result.Out.IndexOf("Cluster: a ", Ordinal) is 2 && result.Out.IndexOf("Cluster: b ", Ordinal) > 100,
            result.Out
        );
    }

    [Fact]
    public async Task UsesScope_WhenNoClusterIsNamed()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers())
        {
            Configuration = """{"scope":"batman"}""",
        }.RunAsync("list");
        Assert.StartsWith("+ Cluster: batman ", result.Out, Ordinal);
    }

    [Fact]
    public async Task Warns_WhenThereIsNoClusterNameOrScope()
    {
        var result = await new InProcessCtl().RunAsync("list");
        Assert.Equal(
            (1, "", "2023-09-13 17:30:15,123 - WARNING - Listing members: No cluster names were provided\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Theory]
    [InlineData("PATRONI_LOG_LEVEL", "error", true)]
    [InlineData("PATRONI_LOGLEVEL", "CRITICAL", true)]
    [InlineData("HAAGENT_LOG_LEVEL", "ERROR", true)]
    [InlineData("PATRONI_LOG_LEVEL", "", false)]
    [InlineData("PATRONI_LOG_LEVEL", "INFO", false)]
    public async Task SuppressesWarnings_WhenLogLevelIsHigher(string variable, string level, bool isQuiet)
    {
        var result = await new InProcessCtl
        {
            Environment = new() { ["LOGLEVEL"] = "WARNING", [variable] = level },
        }.RunAsync("list");
        Assert.Equal(isQuiet, result.Error.Length == 0);
    }

    [Fact]
    public async Task PrintsTimestamp_WhenRequested()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers()).RunAsync("list", "batman", "-t");
        Assert.StartsWith("2023-09-13 17:30:15\n+ Cluster: batman ", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("-W")]
    [InlineData("-w0.5")]
    [InlineData("--watch=1")]
    public async Task RefreshesScreenUntilInterrupted(string watch)
    {
        var cluster = SampleClusters.TwoMembers();
        var runner = new InProcessCtl(cluster) { OutputIsTerminal = true };
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(_ => { });
        cluster.QueueChangeBeforeRead(_ => runner.Interrupts.Interrupt());
        var result = await runner.RunAsync("list", "batman", watch);
        Assert.Equal(3, result.Out.Split("\u001b[2J\u001b[1;1H+ Cluster: batman ").Length - 1);
        Assert.Equal((1, "Aborted!\n"), (result.ExitCode, result.Error));
    }
}
