using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Commands;

public class ShowConfigCommandTests
{
    [Fact]
    public async Task Prints_sorted_yaml_and_an_empty_line()
    {
        var cluster = Given.Three();
        cluster["config"] =
            """{"ttl":20,"postgresql":{"use_slots":true,"parameters":{"wal_level":"logical","work_mem":"8MB"}},"loop_wait":2,"x":"on"}""";
        var result = await new Call(cluster).RunAsync("show-config", "batman");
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
        Assert.Equal(0, result.Code);
    }

    [Fact]
    public async Task Prints_nothing_without_a_configuration()
    {
        var result = await new Call().RunAsync("show-config", "nowhere");
        Assert.Equal((0, "", ""), (result.Code, result.Out, result.Error));
    }
}
