using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Server.Control;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Server.Control;

public class RewindMarkerTests
{
    /// <summary>The rebuild after a rewind that has filled the disk must not need a new file.</summary>
    [Fact]
    public async Task CreatesNoFile_WhenTheMarkerExists()
    {
        await using var server = await TestServer.OpenAsync();
        var marker = new RewindMarker(server.Options);
        marker.Write();
        var identity = UnixFileSystem.GetIdentity(marker.Location);

        marker.Write();

        Assert.Equal(identity, UnixFileSystem.GetIdentity(marker.Location));
    }
}
