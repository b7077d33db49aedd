using System.Security.Cryptography;
using System.Text.Json.Nodes;
using HaAgent.Model.Server;
using HaAgent.Platform.FileSystem;
using HaAgent.Postgres.Tests.Provisioning.Directories;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Wal.Archiving;

/// <summary>In these tests, archiving fails until the archive's directory is created.</summary>
[Slow]
public class UnarchivedWalTests
{
    private const string Command = "test ! -f ../archive/%f && cat %p > ../archive/%f";

    [Fact]
    public async Task ArchivesAfterRestartpointsAndAgentRestart_DespiteRefusedFiles()
    {
        await using var a = await StartPrimaryAsync(change: configuration =>
        {
            EnableArchiving(configuration);
            configuration["postgresql"]!["recovery_conf"] = new JsonObject
            {
                ["restore_command"] = "cp ../archive/%f %p",
            };
        });
        await using var b = await a.StartReplicaAsync("b");
        var refused = await WriteAsync(a);
        var duplicate = await WriteAsync(a);
        var last = await WriteAsync(a);
        var prepared = Directory.CreateDirectory(GetArchive(a) + ".new").FullName;
        File.Copy(GetWalPath(a, duplicate.Name), Path.Combine(prepared, duplicate.Name));
        File.Copy(GetWalPath(a, last.Name), Path.Combine(prepared, refused.Name));
        await FailOverAsync(a, b);
        File.Delete(GetWalPath(a, $"archive_status/{last.Name}.ready")); // as after a power loss
        await DivergenceSetup.FollowAsync(a, b);
        await Eventually.HoldsAsync(
            "a restartpoint has removed the segments",
            WaitTimeout,
            async () =>
            {
                await WriteAsync(b);
                await b.QueryAsync("CHECKPOINT");
                await a.QueryAsync("CHECKPOINT");
                return !File.Exists(GetWalPath(a, last.Name));
            },
            Cancellation
        );
        await a.RestartAgentAsync();

        Directory.Move(prepared, GetArchive(a));

        await WaitUntilArchivedAsync(a, last, remaining: 1);
        await File.WriteAllTextAsync(GetWalPath(a, "haagent_unarchived.discard"), "", Cancellation);
        await WaitUntilArchivedAsync(a, duplicate);
    }

    [Theory]
    [InlineData("cp ../archive/%f %p")]
    [InlineData("cp ../archive/%f %p && test $(wc -c <%p) -gt 4")] // Fails after writing the part, as gunzip does.
    public async Task KeepsASegment_WhileTheArchiveHasOnlyAPartOfIt(string restoreCommand)
    {
        // The operator deletes the truncated file at the worst moment: just after archive_command has skipped it.
        const string SkipsExistingFile = "test -f ../archive/%f || cp %p ../archive/%f || exit 1";
        const string DeletesOnRequest = "if rm ../archive/%f.delete; then rm ../archive/%f; fi";
        await using var a = await StartPrimaryAsync(change: configuration =>
        {
            EnableArchiving(configuration);
            GetParameters(configuration)["archive_command"] = $"{SkipsExistingFile}; {DeletesOnRequest}";
            configuration["postgresql"]!["recovery_conf"] = new JsonObject
            {
                ["restore_command"] = $"touch ../archive/%f.read; {restoreCommand}",
            };
        });
        await using var b = await a.StartReplicaAsync("b");
        var truncated = await WriteAsync(a);
        var last = await WriteAsync(a);
        await FailOverAsync(a, b);
        await DivergenceSetup.FollowAsync(a, b);
        var prepared = Directory.CreateDirectory(GetArchive(a) + ".new").FullName;
        await File.WriteAllTextAsync(Path.Combine(prepared, truncated.Name), "part", Cancellation);

        Directory.Move(prepared, GetArchive(a));

        await WaitUntilArchivedAsync(a, last, remaining: 1);
        var part = Path.Combine(GetArchive(a), truncated.Name);
        await Eventually.HoldsAsync("the part is read", WaitTimeout, () => File.Exists(part + ".read"), Cancellation);
        await File.WriteAllTextAsync(part + ".delete", "", Cancellation);
        await WaitUntilArchivedAsync(a, truncated);
    }

    [Theory]
    [InlineData("on"), InlineData("always")]
    public async Task ArchivesOnlySurvivingHistory_AfterRewindWithHangingCommand(string mode)
    {
        await using var a = await StartPrimaryAsync(change: configuration =>
        {
            EnableArchiving(configuration);
            GetParameters(configuration)["archive_mode"] = mode;
            GetParameters(configuration)["archive_command"] = "test -d ../archive || sleep 600; cp %p ../archive";
        });
        await using var b = await a.StartReplicaAsync("b");
        var shared = await WriteAsync(a);
        await DivergenceSetup.DivergeAsync(a, b);
        var fork = await WriteAsync(a);
        var diverged = await WriteAsync(a);
        await a.StopAsync(StopMode.Immediate);
        await a.Server.CollectDivergenceFactsAsync(b.Upstream, Cancellation);
        const string MarkerOfSource = "archive_status/00000002.history.ready";
        await File.WriteAllTextAsync(GetWalPath(b, MarkerOfSource), "", Cancellation);

        var rewind = await a.Server.RewindAsync(b.Upstream, Cancellation).WaitAsync(2 * WaitTimeout, Cancellation);

        Assert.True(rewind.Outcome == RewindOutcome.Done, rewind.Detail);
        Assert.Equal(mode == "always", File.Exists(GetWalPath(a, MarkerOfSource)));
        await a.RestartAgentAsync(() => Task.FromResult(Directory.CreateDirectory(GetArchive(a))));
        await DivergenceSetup.FollowAsync(a, b);
        await WaitUntilArchivedAsync(a, shared);
        Assert.NotEqual(fork.Hash, Hash(Path.Combine(GetArchive(a), fork.Name)));
        Assert.Null(Hash(Path.Combine(GetArchive(a), diverged.Name)));
    }

    [Fact]
    public async Task KeepsSegmentsWithoutCopying_AcrossFailedAndRepeatedRewinds()
    {
        await using var a = await StartPrimaryAsync(change: EnableArchiving);
        await using var b = await a.StartReplicaAsync("b", EnableArchiving);
        var shared = await WriteAsync(a);
        var identity = UnixFileSystem.GetIdentity(GetWalPath(a, shared.Name));
        await DivergenceSetup.DivergeAsync(a, b);
        await a.StopAsync(StopMode.Immediate);

        // pg_rewind refuses such a source only after the files have been saved.
        await SetFullPageWritesAsync("off");
        Assert.Equal(RewindOutcome.Failed, (await a.Server.RewindAsync(b.Upstream, Cancellation)).Outcome);
        await SetFullPageWritesAsync("on");
        await a.RestartAgentAsync();
        await RewindAndFollowAsync(a, b);

        // The source of the next rewind has a backlog of its own.
        var sharedOfB = await WriteAsync(b);
        await Eventually.HoldsAsync(
            "a has the segment",
            WaitTimeout,
            () => Hash(GetWalPath(a, sharedOfB.Name)) == sharedOfB.Hash,
            Cancellation
        );
        await DivergenceSetup.PromoteAsync(a);
        await a.QueryAsync("CHECKPOINT");
        await WriteAsync(b);
        await b.StopAsync(StopMode.Immediate);
        await RewindAndFollowAsync(b, a);

        Assert.Equal(identity, UnixFileSystem.GetIdentity(GetWalPath(a, $"haagent_unarchived/{shared.Name}")));
        Assert.False(File.Exists(GetWalPath(b, $"haagent_unarchived/{shared.Name}")));
        Directory.CreateDirectory(GetArchive(a));
        await WaitUntilArchivedAsync(a, shared);
        await WaitUntilArchivedAsync(b, sharedOfB);

        async Task SetFullPageWritesAsync(string value)
        {
            await b.QueryAsync($"ALTER SYSTEM SET full_page_writes = {value}");
            await b.QueryAsync("SELECT pg_reload_conf()::text");
            await Eventually.HoldsAsync(
                "the setting is reloaded",
                WaitTimeout,
                async () => await b.QueryAsync("SHOW full_page_writes") == value,
                Cancellation
            );
        }

        static async Task RewindAndFollowAsync(TestServer target, TestServer source)
        {
            var rewind = await target.Server.RewindAsync(source.Upstream, Cancellation);
            Assert.True(rewind.Outcome == RewindOutcome.Done, rewind.Detail);
            await DivergenceSetup.FollowAsync(target, source);
        }
    }

    [Fact]
    public async Task ReturnsFilesToArchiveLibrary_WhenPromotedAfterReinitialization()
    {
        await using var a = await StartPrimaryAsync(change: EnableArchiving);
        Assert.SkipWhen(a.Server.Latest.ServerVersion < 150000, "archive_library needs PostgreSQL 15");
        await using var b = await a.StartReplicaAsync("b");
        var segment = await WriteAsync(a);
        await FailOverAsync(a, b);
        AssertSucceeded(await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, Cancellation));
        AssertSucceeded(await a.Server.CreateReplicaAsync(new(b.Upstream), Cancellation));
        await File.AppendAllTextAsync(
            Path.Combine(a.Options.DataDirectory, "postgresql.auto.conf"),
            $"archive_command = ''\narchive_library = basic_archive\nbasic_archive.archive_directory = '{GetArchive(a)}'\n",
            Cancellation
        );
        Directory.CreateDirectory(GetArchive(a));
        await DivergenceSetup.FollowAsync(a, b);

        await DivergenceSetup.PromoteAsync(a);

        await a.ProbeAsync();
        await Eventually.HoldsAsync("the server has the files", WaitTimeout, () => GetBacklog(a) == 0, Cancellation);
        await WriteAsync(a); // wakes the archiver
        await WaitUntilArchivedAsync(a, segment);
    }

    [Fact]
    public async Task ArchivesFilesOfReinitializedStandby_OnlyWithCommandThatReadsPath()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b", configuration =>
        {
            GetParameters(configuration)["archive_mode"] = "always";
            GetParameters(configuration)["archive_command"] = "cat pg_wal/%f | cat > ../archive/%f";
        });
        var segment = await WriteAsync(a);
        await DivergenceSetup.ReplicateRowAsync(a, b);
        await b.StopAsync();
        AssertSucceeded(await b.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, Cancellation));
        AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), Cancellation));
        Directory.CreateDirectory(GetArchive(b));
        await DivergenceSetup.FollowAsync(b, a);
        await Eventually.HoldsAsync(
            "the command is refused",
            WaitTimeout,
            async () =>
                (await b.ProbeAsync()).IsStreaming && b.Log.ToString().Contains("from %p", StringComparison.Ordinal),
            Cancellation
        );

        await b.QueryAsync("ALTER SYSTEM SET archive_command = 'cp %p ../archive'");

        await WaitUntilArchivedAsync(b, segment);
    }

    [Fact]
    public async Task RetriesShutdownCheckpointOfDemotion()
    {
        await using var a = await StartPrimaryAsync(change: EnableArchiving);
        await a.StopAsync();
        var checkpoint = (await a.Server.ReadControlAsync(Cancellation))!.Checkpoint.Lsn;
        var name = $"00000001{checkpoint.Value >> 24:X16}";
        Assert.False((await a.Server.ArchiveShutdownCheckpointAsync(Cancellation)).Succeeded);
        await a.StartAsync(asPrimary: false);
        await a.RestartAgentAsync();

        Directory.CreateDirectory(GetArchive(a));

        await WaitUntilArchivedAsync(a, (name, Hash(GetWalPath(a, name))!));
        Assert.Null(new FileInfo(GetWalPath(a, name)).LinkTarget);
    }

    [Fact]
    public async Task RecreatesLostDataDirectory_WithoutLosingWalOrFilesOfOthers()
    {
        await using var a = await StartPrimaryAsync();
        var tablespace = await LinkedDirectoryTests.CreateTablespaceAsync(a, "one");
        var wal = Path.Combine(a.RootDirectory, "wal");
        var mapped = tablespace + "-b";
        await using var b = await a.StartReplicaAsync("b", UseDirectories);
        await FailOverAsync(a, b);
        await DivergenceSetup.FollowAsync(a, b);
        await using var twin = await OpenAsync("twin", UseDirectories, rootDirectory: a.RootDirectory);
        Assert.False((await twin.Server.CreateReplicaAsync(new(b.Upstream), Cancellation)).Succeeded);
        var segment = await WriteAsync(b);
        await b.QueryAsync("DROP TABLE t");
        await FailOverAsync(b, a);
        Directory.Delete(b.Options.DataDirectory, recursive: true);
        var walFiles = Directory.GetFiles(wal, "0*").Order().Select(Hash).ToList();
        await using var otherCluster = await StartPrimaryAsync(fresh: true);
        Assert.False((await twin.Server.CreateReplicaAsync(new(otherCluster.Upstream), Cancellation)).Succeeded);

        AssertSucceeded(await b.Server.CreateReplicaAsync(new(a.Upstream), Cancellation));

        await DivergenceSetup.FollowAsync(b, a);
        Assert.Equal("1", await b.QueryAsync("SELECT x FROM in_one"));
        Assert.Single(Directory.GetDirectories(a.RootDirectory, "one-b.orphaned-*"));
        var movedWal = Assert.Single(Directory.GetDirectories(a.RootDirectory, "wal.orphaned-*"));
        Assert.Equal(walFiles, Directory.GetFiles(movedWal).Order().Select(Hash));
        Directory.CreateDirectory(GetArchive(b));
        await WaitUntilArchivedAsync(b, segment);
        Assert.True(File.Exists(Path.Combine(GetArchive(b), "00000002.history")));

        void UseDirectories(JsonObject configuration)
        {
            EnableArchiving(configuration);
            configuration["postgresql"]!["basebackup"] = new JsonObject
            {
                ["waldir"] = wal,
                ["tablespace-mapping"] = $"{tablespace}={mapped}",
                ["checkpoint"] = "fast",
            };
        }
    }

    /// <summary>Stops the primary cleanly, so that it can follow the promoted standby without a rewind.</summary>
    internal static async Task FailOverAsync(TestServer primary, TestServer standby)
    {
        await DivergenceSetup.ReplicateRowAsync(primary, standby);
        await primary.StopAsync();
        Directory.Delete(
            Path.Combine(primary.Options.DataDirectory, "pg_replslot", standby.Options.Name),
            recursive: true
        );
        AssertSucceeded(
            await standby.Server.ChangeSlotsAsync([new SlotChange.CreatePhysical(primary.Options.Name)], Cancellation)
        );
        await DivergenceSetup.PromoteAsync(standby);
    }

    /// <summary>Completes a segment.</summary>
    internal static async Task<(string Name, string Hash)> WriteAsync(TestServer primary)
    {
        await primary.QueryAsync("SELECT pg_logical_emit_message(true, 'p', 'x')::text");
        var name = (await primary.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())"))!;
        return (name, Hash(GetWalPath(primary, name))!);
    }

    internal static int GetBacklog(TestServer server) => server.Server.Latest.UnarchivedWalFiles;

    private static async Task WaitUntilArchivedAsync(
        TestServer server,
        (string Name, string Hash) file,
        int remaining = 0
    )
    {
        var path = Path.Combine(GetArchive(server), file.Name);
        await Eventually.HoldsAsync(
            $"{file.Name} is archived",
            WaitTimeout,
            async () =>
            {
                await server.ProbeAsync();
                return File.Exists(path) && GetBacklog(server) == remaining;
            },
            Cancellation
        );
        Assert.Equal(file.Hash, Hash(path));
        Assert.False(File.GetUnixFileMode(path).HasFlag(UnixFileMode.OtherRead));
    }

    private static string? Hash(string path) =>
        File.Exists(path) ? Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path))) : null;

    private static string GetArchive(TestServer server) => Path.Combine(server.RootDirectory, "archive");

    private static string GetWalPath(TestServer server, string name) =>
        Path.Combine(server.Options.DataDirectory, "pg_wal", name);

    private static JsonNode GetParameters(JsonObject configuration) => configuration["postgresql"]!["parameters"]!;

    private static void EnableArchiving(JsonObject configuration)
    {
        GetParameters(configuration)["archive_mode"] = true;
        GetParameters(configuration)["archive_command"] = Command;
    }
}
