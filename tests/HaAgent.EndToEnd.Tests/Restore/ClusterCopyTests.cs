using System.Diagnostics;
using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Operations;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Restore;

/// <summary>Creates a copy of a cluster from its pgBackRest backup, with the same scope in another DCS.</summary>
public class ClusterCopyTests : ClusterTestBase
{
    private const string Rows = "SELECT string_agg(origin, ',' ORDER BY origin) FROM t";
    private const string Timeline = "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)";

    private static readonly ClusterOptions Options = new()
    {
        UseWitness = false,
        TtlSeconds = 30,
        LoopWaitSeconds = 2,
    };

    private PgBackRestRepository Repository => new(Cluster, InstalledPrograms.PgBackRest);

    [Fact]
    public async Task StoppedMembersIgnoreTheTimelineOfACopy()
    {
        var leader = await StartSourceAsync(nodes: 3);
        var replicas = Cluster.Nodes.Where(node => node != leader).ToList();

        // The copy will fork after the WAL of the replicas, and before the leader's shutdown checkpoint.
        await Task.WhenAll(replicas.Select(node => node.StopAsync(LongTimeout)));
        await InsertAndArchiveAsync(leader, "b");
        await leader.StopAsync(LongTimeout);
        await ArchiveForeignTimelineAsync();

        // A server that ran without the agent has already fetched the file.
        var history = Path.Join(leader.DataDirectory, "pg_wal", "00000002.history");
        (await Repository.RunAsync(leader, "archive-get", "00000002.history", history)).EnsureSuccess();

        var clock = Stopwatch.StartNew();
        Cluster.Nodes.ToList().ForEach(node => node.Start());
        leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await leader.QueryAsync("INSERT INTO t VALUES ('c')");
        TestArtifacts.RecordMeasurement("start to first write with a foreign timeline", clock.Elapsed, "none");

        await WaitForRowsAsync("a,b,c", Cluster.Nodes);
        Assert.Equal("00000003", await leader.QueryAsync(Timeline));
    }

    [Fact]
    public async Task RunningMembersSkipTheTimelineOfACopy_AlsoWithoutStreaming()
    {
        var leader = await StartSourceAsync(nodes: 3);
        var reader = Cluster.Nodes.First(node => node != leader);
        var successor = Cluster.Nodes.Last(node => node != leader);
        await reader.StopAsync(LongTimeout);
        reader.WriteConfiguration(
            reader
                .Configuration.WithSetting("tags", new JsonObject { ["nostream"] = true, ["nofailover"] = true })
                .WithSetting("postgresql.create_replica_methods", new JsonArray("restore"))
                .WithSetting(
                    "postgresql.restore",
                    CreateMethod($"{Repository.GetCommand(reader)} --target-timeline=current restore")
                )
        );
        reader.Start();
        await InsertAndArchiveAsync(leader, "b");
        await ArchiveForeignTimelineAsync();

        await Cluster.KillHostAndRevokeLeaseAsync(leader);
        await Cluster.WaitForLeaderAsync(successor, LongTimeout);
        await InsertAndArchiveAsync(successor, "c");
        Assert.Equal("00000003", await successor.QueryAsync(Timeline));
        leader.Start();
        await WaitForRowsAsync("a,b,c", Cluster.Nodes);

        // The backup is older than both timelines.
        await reader.StopAsync(LongTimeout);
        Directory.Delete(reader.DataDirectory, recursive: true);
        reader.Start();
        await WaitForRowsAsync("a,b,c", reader);
        Assert.Contains(
            "pgBackRest",
            await reader.QueryAsync("SELECT pg_read_file('backup_label.old')"),
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task CopyLeavesTheRepositoryUnchanged_UntilTheOperatorResumesArchiving(bool isRestoredByHand)
    {
        var source = await StartSourceAsync(nodes: 1);
        await source.StopAsync(LongTimeout);
        var files = ListFiles(Repository);
        var copy = await PrepareCopyAsync(nodes: 2, Repository.RootDirectory);
        if (isRestoredByHand)
        {
            (await Repository.RunAsync(copy.Nodes[0], "restore")).EnsureSuccess();
        }

        copy.Nodes[0].Start();
        await InsertAndArchiveAsync(await copy.WaitForLeaderAsync(LongTimeout), "x");
        Assert.Equal(files, ListFiles(Repository));

        copy.Nodes[1].Start();
        await copy.WaitForReplicasAsync(1, LongTimeout);
        await copy.Ctl.ExpectAsync("edit-config --force -s haagent=null");
        await Eventually.HoldsAsync("the setting is written again", LongTimeout, async () =>
            (await copy.ReadDcsKeyAsync("config"))!.Value.Contains("suspend_archiving", StringComparison.Ordinal)
        );
        var leader = await copy.SwitchOverAsync(LongTimeout);
        await InsertAndArchiveAsync(leader, "y");
        await WaitForRowsAsync("a,x,y", copy.Nodes);
        await copy.Ctl.ExpectAsync("backup create --force", exitCode: 1, "haagent.suspend_archiving");
        Assert.Equal(files, ListFiles(Repository));

        const string Resume = "edit-config batman -s haagent.suspend_archiving=false";
        Assert.Matches($"(?s)archive_suspended.*{Resume} --force", (await copy.Ctl.RunAsync(["doctor"])).Out);
        await copy.Ctl.ExpectAsync(Resume, exitCode: 1, "damages the source's backups");
        await copy.Ctl.ExpectAsync($"{Resume} --force");
        await Eventually.HoldsAsync("archiving is resumed", LongTimeout, async () =>
            await leader.QueryAsync("SELECT current_setting('archive_command') ~ 'archive-push'") == "t"
        );
        await copy.Ctl.ExpectAsync("backup create --force");
        await copy.Ctl.ExpectAsync("backup verify --force");
        Assert.NotEmpty(Directory.GetFiles(Repository.ArchiveDirectory, "*.history", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task CopyArchivesIntoItsOwnRepository()
    {
        await StartSourceAsync(nodes: 1);
        var copy = await PrepareCopyAsync(nodes: 1, repositoryDirectory: null);

        copy.Nodes[0].Start();
        await copy.WaitForLeaderAsync(LongTimeout);
        await copy.Ctl.ExpectAsync("backup create --force");

        Assert.Contains("00000002.history", ListFiles(new(copy, InstalledPrograms.PgBackRest)));
        Assert.DoesNotContain("00000002.history", ListFiles(Repository));
    }

    private static List<string?> ListFiles(PgBackRestRepository repository) =>
        [
            .. Directory
                .GetFiles(repository.RootDirectory, "*", SearchOption.AllDirectories)
                .Order()
                .Select(Path.GetFileName),
        ];

    private static JsonObject CreateMethod(string command) => new() { ["command"] = command, ["no_params"] = true };

    private static Task WaitForRowsAsync(string rows, params IEnumerable<TestNode> nodes) =>
        Task.WhenAll(
            nodes.Select(node =>
                Eventually.HoldsAsync($"{node.Name} has the rows {rows}", LongTimeout, async () =>
                    await node.QueryAsync(Rows) == rows
                )
            )
        );

    private static async Task InsertAndArchiveAsync(TestNode primary, string origin)
    {
        await primary.QueryAsync($"INSERT INTO t VALUES ('{origin}')");
        var segment = await primary.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        await Eventually.HoldsAsync($"archive_command has succeeded for {segment}", LongTimeout, async () =>
            await primary.QueryAsync($"SELECT last_archived_wal >= '{segment}' FROM pg_stat_archiver") == "t"
        );
    }

    private async Task<TestNode> StartSourceAsync(int nodes)
    {
        await PrepareAsync(Options with { Nodes = nodes });
        Repository.ConfigureNodes();
        await Cluster.StartAgentsAsync();
        var leader = await Cluster.WaitForLeaderAsync(LongTimeout);
        await leader.QueryAsync("CREATE TABLE t AS SELECT 'a' AS origin");
        await Cluster.Ctl.ExpectAsync("backup create --force");
        return leader;
    }

    private async Task<TestCluster> PrepareCopyAsync(int nodes, string? repositoryDirectory)
    {
        var copy = await PrepareAsync(Options with { Nodes = nodes });
        new PgBackRestRepository(copy, InstalledPrograms.PgBackRest, repositoryDirectory).ConfigureNodes();
        var node = copy.Nodes[0];
        var method = CreateMethod($"{Repository.GetCommand(node)} --repo1-path={Repository.RootDirectory} restore");
        method["keep_existing_recovery_conf"] = true;
        node.WriteConfiguration(
            node.Configuration.WithSetting("bootstrap.method", "restore").WithSetting("bootstrap.restore", method)
        );
        return copy;
    }

    /// <summary>Runs a copy that wrongly claims to replace its source, and so archives as any server would.</summary>
    private async Task ArchiveForeignTimelineAsync()
    {
        var copy = await PrepareCopyAsync(nodes: 1, Repository.RootDirectory);
        var node = copy.Nodes[0];
        node.WriteConfiguration(node.Configuration.WithSetting("bootstrap.replaces_source", true));
        copy.Nodes[0].Start();
        await copy.WaitForLeaderAsync(LongTimeout);
        await InsertAndArchiveAsync(node, "foreign");
        await node.StopAsync(LongTimeout);
        Assert.Contains("00000002.history", ListFiles(Repository));
    }
}
