using HaAgent.Core.Cluster;
using HaAgent.Core.Server;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests;

public sealed class NodeRecordFileTests
{
    private static readonly NodeRecord Record = new()
    {
        SystemIdentifier = "7710413840860529352",
        CopyId = "inode:12",
        Reached = new(new(3), new(0xF000_0000_0000_0028)),
        IsUnverified = true,
        HasNewerHistory = true,
        ClusterTimeline = new(4),
        Dcs = new(ulong.MaxValue, 17),
        Sync = new(new("a"), 1, ["b", "c \"é\""], new(9)),
    };

    /// <summary>Otherwise the round trip below would not notice a new property that is not saved.</summary>
    [Fact]
    public void SampleSetsEveryProperty() =>
        Assert.All(typeof(NodeRecord).GetProperties(), property =>
            Assert.NotEqual(property.GetValue(new NodeRecord()), property.GetValue(Record))
        );

    [Fact]
    public async Task KeepsLastRecord_WhenDataDirectoryIsRemoved()
    {
        await using var a = await TestServer.PrimaryAsync();
        using var file = await OpenAsync(a);
        Assert.Null(file.Read());
        var saves = await Task.WhenAll(file.SaveAsync(new(), TestServer.Stop), file.SaveAsync(Record, TestServer.Stop));
        Assert.All(saves, TestServer.Succeeds);
        await a.StopAsync();
        TestServer.Succeeds(await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Stop));
        Assert.IsType<DataDirectory.Empty>(a.Server.Latest.Directory);

        using var reopened = await OpenAsync(a);
        var read = reopened.Read()!;
        Assert.Equal(Record.Sync.Voters.ToArray(), read.Sync.Voters.ToArray());
        Assert.Equal(
            Record with
            {
                Sync = Record.Sync with { Voters = read.Sync.Voters, Version = DcsVersion.Absent },
            },
            read
        );
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("""{"system_identifier":null}""")]
    [InlineData("""{"system_identifier":"1","copy_id":"","timeline":-1}""")]
    [InlineData("""{"system_identifier":"\ud800"}""")]
    public async Task LogsAndIgnoresCorruptFile(string content)
    {
        await using var a = await TestServer.OpenAsync();
        await File.WriteAllTextAsync(PathOf(a), content, TestServer.Stop);
        using var file = await OpenAsync(a);
        Assert.Null(file.Read());
        Assert.Single(a.Log.Lines, line => line.Contains(PathOf(a), StringComparison.Ordinal));
    }

    [Fact]
    public async Task ReturnsError_WhenFileCannotBeWritten()
    {
        await using var a = await TestServer.OpenAsync();
        Directory.CreateDirectory(PathOf(a));
        using var file = await OpenAsync(a);
        var result = await file.SaveAsync(Record, TestServer.Stop);
        Assert.False(result.Done);
        Assert.Contains(PathOf(a), result.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DoesNotBlock_WhenDiskHangs()
    {
        await using var a = await TestServer.OpenAsync();

        // Opening a FIFO blocks until there is a writer.
        (await Command.RunAsync("/usr/bin/mkfifo", [PathOf(a)], TestServer.Soon)).OrThrow();
        using var file = await OpenAsync(a);
        Assert.Null(file.Read());

        using var stop = new CancellationTokenSource();
        var saving = file.SaveAsync(Record, stop.Token);
        Assert.False(saving.IsCompleted);
        await stop.CancelAsync();
        Assert.False((await saving).Done);
    }

    private static string PathOf(TestServer server) => server.Options.DataDirectory + ".haagent-record";

    private static Task<NodeRecordFile> OpenAsync(TestServer server) =>
        NodeRecordFile.OpenAsync(server.Options, TestServer.Clock, server.Log);
}
