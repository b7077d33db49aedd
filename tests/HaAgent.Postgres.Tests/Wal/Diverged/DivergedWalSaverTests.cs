using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Platform.Processes;
using HaAgent.Postgres.Wal.Files;
using HaAgent.Runtime.Effects;
using HaAgent.Shared.Servers;
using HaAgent.Testing;

namespace HaAgent.Postgres.Tests.Wal.Diverged;

/// <summary>
/// Tests that the agent saves a copy of diverged WAL before a rewind or a reinitialization destroys it. A "save" is the
/// directory with one such copy. Server <c>a</c> is the old primary, and server <c>b</c> is the new primary.
/// </summary>
public partial class DivergedWalSaverTests
{
    private const UnixFileMode OwnerReadWrite = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    [Fact]
    public async Task KeepsEveryLostCommit_WhenCrashRecoveryPrecedesRewind()
    {
        // With a small wal_keep_size, only the agent prevents crash recovery from recycling the segments.
        await using var a = await TestServer.StartPrimaryAsync(
            dynamicConfig: PostgresTestConfig.WithParameters(("wal_keep_size", "16MB"))
        );
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 4);
        await a.QueryAsync("SELECT pg_drop_replication_slot('b')");
        await a.StopAsync(StopMode.Immediate);
        var wal = Path.Combine(a.Options.DataDirectory, "pg_wal");
        Directory.Move(wal, Path.Combine(a.RootDirectory, "linked wal"));
        Directory.CreateSymbolicLink(wal, Path.Combine(a.RootDirectory, "linked wal"));

        Assert.Null(await a.Server.PrepareRewindAsync(TestServer.Cancellation));
        await RewindAsync(a, b, RewindOutcome.Done);

        Assert.Equal(lost, await ReadSavedCommitsAsync(a));
        var save = Assert.Single(ListSaves(a));
        Assert.Equal(OwnerReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(save));
        Assert.Equal(OwnerReadWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(GetSaveRoot(a)));
        var files = Directory.GetFiles(save);
        Assert.NotEmpty(files);
        Assert.All(files, file => Assert.Equal(OwnerReadWrite, File.GetUnixFileMode(file)));
    }

    [Fact]
    public async Task SavesOnce_WhenDivergenceCheckPrecedesRewind()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 1);
        await a.StopAsync(StopMode.Immediate);
        await a.StartAsync(asPrimary: false);
        var interrupted = Directory.CreateDirectory(
            Path.Combine(GetSaveRoot(a), "20200101T000000.000Z_tl1_0-1.incomplete")
        );

        await CreateJobSteps(a).CheckDivergenceAsync(new(b.Upstream), TestServer.Cancellation);
        Assert.Equal(lost, await ReadSavedCommitsAsync(a));

        await a.StopAsync();
        await RewindAsync(a, b, RewindOutcome.Done);
        Assert.NotEqual(interrupted.FullName, Assert.Single(ListSaves(a)));
        Assert.Equal(lost, await ReadSavedCommitsAsync(a));
    }

    [Fact]
    public async Task KeepsLostCommits_WhenDataDirectoryIsRemoved()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 1);
        await a.StopAsync(StopMode.Immediate);
        var identifier = Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).SystemIdentifier;

        var discard = new JobSpec.Discard(DiscardReason.DivergedTimelines, b.Upstream);
        Assert.IsType<JobResult.Done>(
            await CreateJobSteps(a).DiscardAsync(discard, identifier, TestServer.Cancellation)
        );

        Assert.Empty(Directory.GetFileSystemEntries(a.Options.DataDirectory));
        Assert.Equal(lost, await ReadSavedCommitsAsync(a));
    }

    [Fact]
    public async Task ReportsUnsavedRanges_WhenSegmentsAreGoneOrOverLimit()
    {
        await using var a = await TestServer.StartPrimaryAsync(change: WithSetting("max_size", "16MB"));
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 3);
        await a.StopAsync();
        var segments = WalSegment.List(Path.Combine(a.Options.DataDirectory, "pg_wal"));
        File.Delete(segments[^3].FilePath);
        var older = CreateFakeSave(a, "20200101T000000.000Z_tl1_0-1", TimeSpan.FromDays(1));

        await CreateJobSteps(a).CheckDivergenceAsync(new(b.Upstream), TestServer.Cancellation);

        Assert.Equal([lost[1]], await ReadSavedCommitsAsync(a));
        AssertLogged(a, $"to {segments[^2].Start} is no longer in pg_wal");
        AssertLogged(a, $"from {segments[^1].Start} to {segments[^1].End} is not saved");
        Assert.NotEqual(older, Assert.Single(ListSaves(a)));
    }

    [Theory]
    [InlineData(null, null, false, RewindOutcome.NotStarted)]
    [InlineData(null, null, true, RewindOutcome.Done)]
    [InlineData("required", "true", true, RewindOutcome.NotStarted)]
    [InlineData("required", "false", false, RewindOutcome.Done)]
    [InlineData("max_size", "0", false, RewindOutcome.Done)]
    [Slow]
    public async Task PostponesRewindAfterFailedSave_UnlessSaveIsOptional(
        string? setting,
        string? value,
        bool leaderHasAllCommits,
        RewindOutcome expected
    )
    {
        await using var a = await TestServer.StartPrimaryAsync(
            change: setting is null ? null : WithSetting(setting, value!)
        );
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 1);
        await a.StopAsync();
        await File.WriteAllTextAsync(GetSaveRoot(a), "not a directory", TestServer.Cancellation);

        var result = await a.Server.RewindAsync(b.Upstream, TestServer.Cancellation, leaderHasAllCommits);

        Assert.Equal(expected, result.Outcome);
        if (expected == RewindOutcome.NotStarted)
        {
            AssertLogged(a, "Error 4942 Could not save the diverged WAL");
            File.Delete(GetSaveRoot(a));
            await RewindAsync(a, b, RewindOutcome.Done);
            Assert.Equal(lost, await ReadSavedCommitsAsync(a));
        }

        Assert.Null(a.Server.Latest.WalSaveObstacle);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task KeepsDataOverMaxSize_UntilLimitIsRaisedOrLossIsAllowed(bool allowsLoss)
    {
        await using var a = await TestServer.StartPrimaryAsync(change: WithSetting("max_size", "16MB"));
        await using var b = await a.StartReplicaAsync("b");
        var lost = await DivergeAsync(a, b, segments: 3);
        await a.StopAsync(StopMode.Immediate);
        var identifier = Assert.IsType<DataDirectory.Initialized>(a.Server.Latest.Directory).SystemIdentifier;

        await RewindAsync(a, b, RewindOutcome.NotStarted);
        foreach (var reason in new[] { DiscardReason.RewindFailed, DiscardReason.DivergedTimelines })
        {
            var removal = await CreateJobSteps(a)
                .DiscardAsync(new(reason, b.Upstream), identifier, TestServer.Cancellation);
            Assert.IsType<JobResult.Failed>(removal);
        }

        Assert.Equal("the diverged WAL (48 MB) exceeds haagent.diverged_wal.max_size", a.Server.Latest.WalSaveObstacle);
        if (allowsLoss)
        {
            a.Server.AllowWalLoss();
        }
        else
        {
            a.Server.Configure(a.Options with { DivergedWal = a.Options.DivergedWal with { MaxSize = 48 << 20 } }, []);
        }

        await RewindAsync(a, b, RewindOutcome.Done);
        Assert.Equal(allowsLoss ? lost[..1] : lost, await ReadSavedCommitsAsync(a));
        Assert.Null(a.Server.Latest.WalSaveObstacle);
    }

    [Fact]
    public async Task SavesNothing_WhenStandbyHasNotDiverged()
    {
        await using var a = await TestServer.StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await a.WaitForWalSenderAsync(b);
        await a.StopAsync();
        await DivergenceSetup.PromoteAsync(b);

        await RewindAsync(a, b, RewindOutcome.NotNeeded);

        Assert.Empty(ListSaves(a));
        Assert.DoesNotContain(a.Log.Lines, line => line.Contains("iverged WAL", StringComparison.Ordinal));
    }

    [Fact]
    public async Task DeletesExpiredSaves_WithoutAnotherRewind()
    {
        await using var a = await TestServer.OpenAsync();
        var expired = CreateFakeSave(a, "20200101T000000.000Z_tl1_0-1", TimeSpan.FromDays(15));
        var recent = CreateFakeSave(a, "20200102T000000.000Z_tl2_0-2", TimeSpan.FromDays(13));
        var foreign = CreateFakeSave(a, "kept by the operator", TimeSpan.FromDays(15));

        await a.RestartAgentAsync();

        await Eventually.HoldsAsync(
            "the save is deleted",
            TestServer.WaitTimeout,
            () => !Path.Exists(expired),
            TestServer.Cancellation
        );
        Assert.Equal([recent, foreign], ListSaves(a).Order(StringComparer.Ordinal));
    }

    /// <summary>
    /// Promotes <paramref name="b"/>, then commits one transaction in each of several WAL segments on
    /// <paramref name="a"/>.
    /// </summary>
    /// <returns>The IDs of these transactions.</returns>
    private static async Task<List<string>> DivergeAsync(TestServer a, TestServer b, int segments)
    {
        await DivergenceSetup.ReplicateRowAsync(a, b);
        await DivergenceSetup.PromoteAsync(b);
        var lost = new List<string>();
        for (var i = 0; i < segments; i++)
        {
            if (i > 0)
            {
                await a.QueryAsync("SELECT pg_switch_wal()::text");
            }

            lost.Add((await a.QueryAsync("INSERT INTO t VALUES ('lost') RETURNING xmin::text"))!);
        }

        return lost;
    }

    /// <summary>
    /// Runs the <c>pg_waldump</c> commands that the agent's log suggests for reading the saved WAL, and returns the IDs
    /// of the committed transactions.
    /// </summary>
    private static async Task<List<string>> ReadSavedCommitsAsync(TestServer server)
    {
        var commits = new List<string>();
        foreach (var line in server.Log.Lines.Where(line => line.StartsWith("Warning 4940", StringComparison.Ordinal)))
        {
            var command = new Command("/bin/sh", ["-c", line.Split("Read it with: ")[1]]);
            var result = await new ProcessRunner(TestServer.Clock).RunAsync(
                command,
                TestServer.WaitTimeout,
                TestServer.Cancellation
            );
            Assert.True(result.Succeeded, $"{line}\n{result.ErrorSummary}");
            commits.AddRange(CommitPattern().Matches(result.Output).Select(match => match.Groups["xid"].Value));
        }

        return commits;
    }

    private static async Task RewindAsync(TestServer server, TestServer leader, RewindOutcome expected)
    {
        var result = await server.Server.RewindAsync(leader.Upstream, TestServer.Cancellation);
        Assert.True(result.Outcome == expected, $"{result}\n{server.Log}");
    }

    private static string CreateFakeSave(TestServer server, string name, TimeSpan age)
    {
        var save = Directory.CreateDirectory(Path.Combine(GetSaveRoot(server), name));
        File.WriteAllText(Path.Combine(save.FullName, "000000010000000000000001"), "WAL");
        save.LastWriteTimeUtc = (TestServer.Clock.GetUtcNow() - age).UtcDateTime;
        return save.FullName;
    }

    private static Action<JsonObject> WithSetting(string key, JsonNode value) =>
        configuration =>
            configuration["haagent"] = new JsonObject { ["diverged_wal"] = new JsonObject { [key] = value } };

    private static void AssertLogged(TestServer server, string text) =>
        Assert.Contains(text, server.Log.ToString(), StringComparison.Ordinal);

    private static DataDirectorySteps CreateJobSteps(TestServer server) =>
        new(server.Server, server.Server, () => default, (_, _) => { });

    private static string GetSaveRoot(TestServer server) => server.Options.DataDirectory + ".haagent-diverged-wal";

    private static string[] ListSaves(TestServer server) =>
        Directory.Exists(GetSaveRoot(server)) ? Directory.GetDirectories(GetSaveRoot(server)) : [];

    [GeneratedRegex(@"tx: *(?<xid>\d+),.*desc: COMMIT")]
    private static partial Regex CommitPattern();
}
