using HaAgent.Postgres.Server.Control;

namespace HaAgent.Postgres.Tests.Server.Control;

public class PostmasterPidFileTests
{
    [Fact]
    public void ParsesPidAddressAndStatus()
    {
        var file = PostmasterPidFile.TryParse([
            "10035",
            "/data",
            "1795223437",
            "54999",
            "/tmp",
            "localhost",
            " 11657395 4",
            "ready   ",
        ]);
        Assert.Equal(
            new PostmasterPidFile(10035, false, 1795223437, 54999, "/tmp", "localhost", PostmasterStatus.Ready),
            file
        );
        Assert.True(PostmasterPidFile.TryParse(["-7", "/data"])!.IsSingleUser);
        Assert.Equal(PostmasterStatus.Starting, PostmasterPidFile.TryParse(["7"])!.Status);
        Assert.Null(PostmasterPidFile.TryParse([]));
        Assert.Null(PostmasterPidFile.TryParse(["", "x"]));
    }

    [Theory]
    [InlineData("7", "", "", false)]
    [InlineData("7", "", "*", true)]
    [InlineData("7", "/tmp", "", true)]
    [InlineData("6", "/tmp", "*", false)]
    public void HasAddress_OnlyOfTheListeningPostmaster(string pid, string socket, string host, bool expected) =>
        Assert.Equal(expected, PostmasterPidFile.TryParse([pid, "/data", "1", "5432", socket, host])!.HasAddressOf(7));
}
