using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests;

public class MaskedConfigTests
{
    private const string Stored = """{"ttl":30,"postgresql":{"before_stop":"notify hunter2"}}""";

    [Theory]
    [InlineData("postgresql.before_stop=<masked>", 0)]
    [InlineData("postgresql.pre_promote=<masked>", 1)]
    public async Task EditConfigNeverStoresTheMask(string pair, int code)
    {
        var cluster = Given.Three();
        cluster["config"] = Stored;
        var result = await new Call(cluster).RunAsync("edit-config", "batman", "--force", "-s", pair);
        Assert.Equal((code, Stored), (result.Code, cluster["config"]));
    }
}
