using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.Features.Health.Server;
using HaAgent.Features.Runbooks.Cutover;
using HaAgent.Model.Server;
using HaAgent.Postgres.Provisioning.Directories;
using HaAgent.Postgres.Server.Control;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;
using HaAgent.Testing;
using static HaAgent.Shared.Servers.TestServer;

namespace HaAgent.Postgres.Tests.Provisioning.Directories;

public class ReplacedDataTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task KeepsData_UnlessTheMethodReusesFiles(bool forceBaseBackup)
    {
        await using var a = await StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["create_replica_methods"] = new JsonArray("delta");
            configuration["postgresql"]!["delta"] = new JsonObject { ["command"] = "/bin/false", ["keep_data"] = true };
        });
        var tablespace = await LinkedDirectoryTests.CreateTablespaceAsync(a, "one");
        await a.StopAsync();
        if (!forceBaseBackup)
        {
            Directory.CreateDirectory(Path.Join(tablespace, "lost+found")); // Only pg_basebackup rejects it.
        }

        var replacement = new ReplicaCreationPlan(Source: null, forceBaseBackup);

        AssertSucceeded(await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, Cancellation, replacement));

        Assert.Equal(!forceBaseBackup, Directory.Exists(Path.Join(a.Options.DataDirectory, "base")));
        Assert.Equal(forceBaseBackup, FindKept(a).Count == 1);
    }

    [Fact]
    [Slow]
    public async Task MovesTheDirectoryAside_WhenAFileNameIsNotUtf8()
    {
        await using var a = await StartPrimaryAsync();
        await a.QueryAsync("""COPY (SELECT WHERE false) TO PROGRAM $$touch "$(printf 'notes.M\344rz')"$$""");
        await a.StopAsync();

        AssertSucceeded(await a.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, Cancellation));

        Assert.False(Directory.Exists(a.Options.DataDirectory));
        await Process.Start("rm", ["-r", a.Options.DataDirectory + ".failed"]).WaitForExitAsync(Cancellation);
    }

    [Fact]
    [Slow]
    public async Task KeepsUsableData_UntilTheReplacementStreamsAndNoServerUsesIt()
    {
        await using var a = await StartPrimaryAsync();
        var tablespace = await LinkedDirectoryTests.CreateTablespaceAsync(a, "one");
        var volume = Directory.CreateDirectory(Path.Join(a.RootDirectory, "volume")).FullName;
        var link = Directory.CreateSymbolicLink(Path.Join(a.RootDirectory, "link"), volume).FullName;
        await using var b = await a.StartReplicaAsync("b", configuration =>
        {
            configuration["postgresql"]!["data_dir"] = link;
            configuration["postgresql"]!["basebackup"] = new JsonArray(
                new JsonObject { ["waldir"] = volume + "-wal" },
                new JsonObject { ["tablespace-mapping"] = $"{tablespace}={volume}-one" }
            );
        });
        await b.StopAsync();
        File.CreateSymbolicLink(Path.Join(link, "pg_wal", "dangling"), "missing");

        await RebuildAsync(b, a);

        var kept = Assert.Single(FindKept(b)).Location;
        var finding = Assert.Single(new DiskChecks(b.Server.Storage).Run(), finding => finding.Id == "old_data_kept");
        Assert.StartsWith(kept, finding.Evidence, StringComparison.Ordinal);
        using var context = new ServerContext(b.Options, [], Clock, b.Log, b.Log);
        var inspection = new PrivateServer(context, kept);
        await b.RestartAgentAsync();
        try
        {
            inspection.Configure(inspection.GetNeededParameters());
            await inspection.StartAsync(binDirectory: null, Cancellation);
            await b.StartAsync(asPrimary: false, a.Upstream);
            await WaitForLogAsync(b, $"the server in {kept} uses");
            await using var session = await inspection.ConnectAsync("postgres", Cancellation);
            Assert.Equal("1", (await session.QueryAsync("SELECT x::text FROM public.in_one"))[0][0]);
        }
        finally
        {
            await inspection.RemoveAsync();
        }

        await WaitForLogAsync(b, "its replacement is streaming");
        Assert.Empty(Directory.GetDirectories(a.RootDirectory, "*.replaced-*"));
        Assert.Equal("1", await b.QueryAsync("SELECT x FROM in_one"));
    }

    [Fact]
    [Slow]
    public async Task KeepsTheOriginal_WhenRebuildsFailRepeatedly()
    {
        await using var a = await StartPrimaryAsync();
        await using var b = await a.StartReplicaAsync("b");
        await b.StopAsync();
        await RebuildAsync(b, a);
        var original = Assert.Single(FindKept(b));

        await RebuildAsync(b, a);
        await DiscardAsync(b);

        Assert.Equal(2, FindKept(b).Count);
        Assert.True(original.IsComplete);
    }

    [Fact]
    [Slow]
    public async Task KeepsData_WhenAnotherDatabaseSystemStreamsInItsPlace()
    {
        await using var a = await StartPrimaryAsync();
        await using var other = await OpenAsync("other");
        AssertSucceeded(await other.Server.InitializeAsync(Cancellation));
        new CreationMarker(other.Options).Remove();
        await RebuildAsync(other, a);
        var original = Assert.Single(FindKept(other));

        // The deletion of this second copy shows that the agent has seen the server stream.
        await RebuildAsync(other, a);
        await DivergenceSetup.FollowAsync(other, a);
        await WaitForLogAsync(other, "its replacement is streaming");

        Assert.True(original.IsComplete);
    }

    [Theory]
    [InlineData("Connection refused", 1)]
    [InlineData("Disk quota exceeded", 0)]
    public async Task DeletesDataAfterAFailedCopy_OnlyIfSpaceWasLacking(string error, int remaining)
    {
        await using var a = await StartPrimaryAsync(change: configuration =>
        {
            configuration["postgresql"]!["create_replica_methods"] = new JsonArray("failing");
            configuration["postgresql"]!["failing"] = new JsonObject
            {
                ["command"] = $"/bin/sh -c 'echo {error} >&2; exit 1'",
                ["no_leader"] = true,
            };
        });
        await a.StopAsync();
        var system = PgControlFile.Read(a.Options.DataDirectory).SystemIdentifier;
        await DiscardAsync(a);

        var result = await a.Server.CreateReplicaAsync(new(Source: null, SystemIdentifier: system), Cancellation);

        Assert.Contains(error, result.Detail, StringComparison.Ordinal);
        Assert.Equal(remaining, FindKept(a).Count);
    }

    private static List<KeptCopy> FindKept(TestServer server) => KeptCopy.FindAll(server.Options.DataDirectory);

    private static async Task DiscardAsync(TestServer server) =>
        AssertSucceeded(await server.Server.DiscardDataDirectoryAsync(DiscardReason.Requested, Cancellation));

    private static async Task RebuildAsync(TestServer replica, TestServer source)
    {
        await DiscardAsync(replica);
        AssertSucceeded(await replica.Server.CreateReplicaAsync(new(source.Upstream), Cancellation));
    }

    /// <summary>Probes the server meanwhile, as the HA loop would.</summary>
    private static async Task WaitForLogAsync(TestServer server, string text) =>
        await Eventually.HoldsAsync(
            $"the log contains: {text}",
            WaitTimeout,
            () =>
            {
                server.Server.RequestProbe();
                return server.Log.ToString().Contains(text, StringComparison.Ordinal);
            },
            Cancellation
        );
}
