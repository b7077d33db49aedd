using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Postgres.Wal.Archiving;
using HaAgent.Shared.Servers;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

public class ArchiveBacklogTests
{
    /// <summary>A file that is added from outside shows when the directory is listed.</summary>
    [Fact]
    public async Task ListsDirectoryOnlyAtEndOfBacklog_AndKeepsUncountedFile()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var backlog = new ArchiveBacklog(context);
        Directory.CreateDirectory(backlog.Kept.WalDirectory);
        backlog.Add("00000002.history", "1");
        backlog.Add("00000003.history", "1");
        backlog.Add("00000003.history", "1");
        Assert.Equal(2, context.Readings.Latest.UnarchivedWalFiles);
        await File.WriteAllTextAsync(backlog.Kept.GetPath("00000004.history"), "1", TestServer.Cancellation);

        backlog.Remove("00000002.history");
        Assert.Equal(1, context.Readings.Latest.UnarchivedWalFiles);

        backlog.Remove("00000003.history");
        Assert.Equal(1, context.Readings.Latest.UnarchivedWalFiles);
        Assert.Equal(["00000004.history"], backlog.Kept.List());

        backlog.Remove("00000004.history");
        Assert.Equal(0, context.Readings.Latest.UnarchivedWalFiles);
        Assert.False(Directory.Exists(backlog.Kept.Root));
    }
}
