using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ListCommandTests
{
    [Fact]
    public async Task Prints_several_clusters_one_after_the_other()
    {
        var result = await new Call(Given.Batman(), "a").With("b", Given.Three()).RunAsync("list", "a", "b");
        Assert.True(
            result.Out.IndexOf("Cluster: a ", Ordinal) is 2 && result.Out.IndexOf("Cluster: b ", Ordinal) > 100,
            result.Out
        );
    }

    [Fact]
    public async Task Means_the_configured_cluster_when_none_is_named()
    {
        var result = await new Call(Given.Batman()) { Configuration = """{"scope":"batman"}""" }.RunAsync("list");
        Assert.StartsWith("+ Cluster: batman ", result.Out, Ordinal);
    }

    [Fact]
    public async Task Only_warns_when_no_cluster_is_named_at_all()
    {
        var result = await new Call().RunAsync("list");
        Assert.Equal(
            (0, "", "2023-09-13 17:30:15,123 - WARNING - Listing members: No cluster names were provided\n"),
            (result.Code, result.Out, result.Error)
        );
    }

    [Theory]
    [InlineData("PATRONI_LOG_LEVEL", "error", true)]
    [InlineData("PATRONI_LOGLEVEL", "CRITICAL", true)]
    [InlineData("HAAGENT_LOG_LEVEL", "ERROR", true)]
    [InlineData("PATRONI_LOG_LEVEL", "", false)]
    [InlineData("PATRONI_LOG_LEVEL", "INFO", false)]
    public async Task Does_not_warn_below_the_log_level(string variable, string level, bool isQuiet)
    {
        var result = await new Call
        {
            Environment = new() { ["LOGLEVEL"] = "WARNING", [variable] = level },
        }.RunAsync("list");
        Assert.Equal(isQuiet, result.Error.Length == 0);
    }

    [Fact]
    public async Task Prints_the_time_before_the_table_when_asked()
    {
        var result = await new Call(Given.Batman()).RunAsync("list", "batman", "-t");
        Assert.StartsWith("2023-09-13 17:30:15\n+ Cluster: batman ", result.Out, Ordinal);
    }

    [Theory]
    [InlineData("-W")]
    [InlineData("-w0.5")]
    [InlineData("--watch=1")]
    public async Task Refreshes_the_screen_until_it_is_interrupted(string watch)
    {
        var cluster = Given.Batman();
        var call = new Call(cluster) { OnScreen = true };
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(_ => { });
        cluster.BeforeRead(_ => call.Interrupts.Interrupt());
        var result = await call.RunAsync("list", "batman", watch);
        Assert.Equal(3, result.Out.Split("\u001b[2J\u001b[1;1H+ Cluster: batman ").Length - 1);
        Assert.Equal((1, "Aborted!\n"), (result.Code, result.Error));
    }
}
