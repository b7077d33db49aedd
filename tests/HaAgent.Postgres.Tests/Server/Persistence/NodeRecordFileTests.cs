using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Postgres.Server.Persistence;
using HaAgent.Shared.Servers;
using HaAgent.Testing.Processes;

namespace HaAgent.Postgres.Tests.Server.Persistence;

/// <summary>
/// Tests the file in which a node records its WAL position and other facts about its data, so that they outlast the
/// data directory.
/// </summary>
public sealed class NodeRecordFileTests
{
    private static readonly NodeRecord Record = new()
    {
        SystemIdentifier = "7710413840860529352",
        CopyId = "inode:12",
        Generation = 1_800_000_000,
        LastingState = new(Drained: ["b"], OldDataOn: ["a"], Revoked: []) { Revision = 5 },
        PreviousSystemIdentifier = "7000000000000000009",
        HighestPosition = new(new(3), new(0xF000_0000_0000_0028)),
        IsUnverified = true,
        HasNewerHistory = true,
        AllowsTakeover = true,
        WasUnreadable = true,
        AbandonedDcs = ulong.MaxValue,
        PreviousDcs = 7,
        KnownMembers = [new(new("b"), "http://10.0.0.2:8008/patroni")],
        OwnSlots = [new("b"), new("reports", "app", "pgoutput")],
        PredatesRecovery = true,
        Acknowledged = new(new(2), new(0x7_0000_0028)),
        StandbyConfigVersion = new(12),
        HasLostStandbyConfig = true,
        Upstream = new(new("b"), "postgres://10.0.0.2:5432/postgres"),
        RememberedTimeline = new(4),
        Dcs = new(ulong.MaxValue, new(17)),
        Sync = new(new("a"), 1, ["b", "c \"é\""], new(9)),
    };

    /// <summary>
    /// The sample record must set every property. Otherwise the round trip below would not detect a new property that
    /// is not saved.
    /// </summary>
    [Fact]
    public void SampleRecordSetsEveryProperty() =>
        Assert.All(typeof(NodeRecord).GetProperties(), property =>
            Assert.NotEqual(property.GetValue(new NodeRecord()), property.GetValue(Record))
        );

    [Fact]
    public async Task AppliesOnlyToItsCluster()
    {
        await using var a = await TestServer.OpenAsync();
        using var file = await OpenAsync(a);
        TestServer.AssertSucceeded(await file.SaveAsync(Record, TestServer.Cancellation));
        using var other = await OpenAsync(a, "/other/demo/");
        Assert.Null(other.Read());
    }

    [Fact]
    public async Task KeepsLastRecord_WhenDataDirectoryIsRemoved()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        using var file = await OpenAsync(a);
        Assert.Null(file.Read());
        var saves = await Task.WhenAll(
            file.SaveAsync(new(), TestServer.Cancellation),
            file.SaveAsync(Record, TestServer.Cancellation)
        );
        Assert.All(saves, TestServer.AssertSucceeded);
        await a.StopAsync();
        TestServer.AssertSucceeded(
            await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, TestServer.Cancellation)
        );
        Assert.IsType<DataDirectory.Empty>(a.Server.Latest.Directory);

        using var reopened = await OpenAsync(a);
        var read = reopened.Read()!;
        Assert.Equal(Record.Sync.Voters.ToArray(), read.Sync.Voters.ToArray());
        Assert.Equal(Record.KnownMembers, read.KnownMembers);
        Assert.Equal(Record.OwnSlots, read.OwnSlots);
        Assert.Equal(Record.LastingState.ToJson(), read.LastingState.ToJson());
        Assert.Equal(
            Record with
            {
                LastingState = read.LastingState,
                KnownMembers = read.KnownMembers,
                OwnSlots = read.OwnSlots,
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
    public async Task ReportsCorruptFileAsUnreadable(string content)
    {
        await using var a = await TestServer.OpenAsync();
        await File.WriteAllTextAsync(GetPath(a), content, TestServer.Cancellation);
        using var file = await OpenAsync(a);
        Assert.Equal(new NodeRecord { WasUnreadable = true }, file.Read());
        Assert.Single(a.Log.Lines, line => line.Contains(GetPath(a), StringComparison.Ordinal));
    }

    [Fact]
    public async Task ReadsRecordWithoutUpstream()
    {
        const string Content = """
            {"system_identifier":"1","copy_id":"","timeline":3,"lsn":40,"unverified":false,"newer_history":false,
            "cluster_timeline":4,"dcs_cluster_id":14841639068965178418,"dcs_revision":17,"sync_leader":"",
            "sync_quorum":0,"sync_standbys":[],"cluster":"/service/demo/"}
            """;
        await using var a = await TestServer.OpenAsync();
        await File.WriteAllTextAsync(GetPath(a), Content, TestServer.Cancellation);
        using var file = await OpenAsync(a);
        Assert.Equal(new DcsMark(14841639068965178418, new DcsVersion(17)), file.Read()?.Dcs);
    }

    [Fact]
    public async Task ReturnsError_WhenFileCannotBeWritten()
    {
        await using var a = await TestServer.OpenAsync();
        Directory.CreateDirectory(GetPath(a));
        using var file = await OpenAsync(a);
        var result = await file.SaveAsync(Record, TestServer.Cancellation);
        Assert.False(result.Succeeded);
        Assert.Contains(GetPath(a), result.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DoesNotBlock_WhenDiskHangs()
    {
        await using var a = await TestServer.OpenAsync();

        // Opening a FIFO blocks until there is a writer.
        (await CommandRunner.RunAsync("/usr/bin/mkfifo", [GetPath(a)], TestServer.WaitTimeout)).EnsureSuccess();
        using var file = await OpenAsync(a);
        Assert.Equal(new NodeRecord { WasUnreadable = true }, file.Read());

        using var cancellation = new CancellationTokenSource();
        var saving = file.SaveAsync(Record, cancellation.Token);
        Assert.False(saving.IsCompleted);
        await cancellation.CancelAsync();
        Assert.False((await saving).Succeeded);
    }

    private static string GetPath(TestServer server) => server.Options.DataDirectory + ".haagent-record";

    private static Task<NodeRecordFile> OpenAsync(TestServer server, string cluster = "/service/demo/") =>
        NodeRecordFile.OpenAsync(server.Options, cluster, TestServer.Clock, server.Log);
}
