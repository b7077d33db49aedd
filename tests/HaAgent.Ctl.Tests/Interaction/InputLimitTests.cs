using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Interaction;

public class InputLimitTests
{
    [Theory]
    [InlineData("edit-config batman --force --apply /dev/zero", "/dev/zero is longer than the limit of 2,097,152")]
    [InlineData("edit-config batman --force --replace /dev/zero", "/dev/zero is longer than the limit of 2,097,152")]
    [InlineData("edit-config batman --force --apply -", "stdin is longer than the limit of 2,097,152")]
    [InlineData("edit-config batman -s ttl=40", "The line on stdin is longer than the limit of 65,536")]
    [InlineData("query batman -f /dev/zero", "/dev/zero is longer than the limit of 16,777,216")]
    public async Task RefusesInputBeyondItsLimit(string command, string message)
    {
        var cluster = SampleClusters.ThreeMembers();

        var result = await new InProcessCtl(cluster) { Input = new('y', (2 << 20) + 1) }.RunAsync(command.Split(' '));

        Assert.Equal((1, 0), (result.ExitCode, cluster.Writes));
        Assert.Contains(message, result.Error, Ordinal);
    }

    [Fact]
    public async Task AcceptsInputAtItsLimit()
    {
        var cluster = SampleClusters.ThreeMembers();
        var ctl = new InProcessCtl(cluster) { Input = "ttl: 40\n".PadRight(2 << 20, '#') };

        var result = await ctl.RunAsync("edit-config", "batman", "--force", "--apply", "-");

        Assert.Equal((0, 1), (result.ExitCode, cluster.Writes));
    }
}
