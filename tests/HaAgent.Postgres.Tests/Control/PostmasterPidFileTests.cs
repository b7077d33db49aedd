using System.Text.Json.Nodes;
using HaAgent.Postgres.Control;

namespace HaAgent.Postgres.Tests.Control;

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
}
