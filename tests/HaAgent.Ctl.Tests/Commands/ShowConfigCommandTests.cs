using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ShowConfigCommandTests
{
    [Fact]
    public async Task PrintsSortedYamlAndEmptyLine()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] =
            """{"ttl":20,"postgresql":{"use_slots":true,"parameters":{"wal_level":"logical","work_mem":"8MB"}},"loop_wait":2,"x":"on"}""";
        var result = await new InProcessCtl(cluster).RunAsync("show-config", "batman");
        Assert.Equal(
            """
            loop_wait: 2
            postgresql:
              parameters:
                wal_level: logical
                work_mem: 8MB
              use_slots: true
            ttl: 20
            x: 'on'


            """,
            result.Out
        );
        Assert.Equal(0, result.ExitCode);
    }

    [Fact]
    public async Task PrintsNothing_WhenConfigKeyIsMissing()
    {
        var result = await new InProcessCtl().RunAsync("show-config", "nowhere");
        Assert.Equal(
            (1, "", "Error: The config key does not exist in the cluster nowhere\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }
}
