using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Operations;

/// <summary>Tests that plans and dry runs state what they destroy, and what will fail.</summary>
[Trait("Tier", "Slow")]
public class PlanWarningTests : OperationsTestBase
{
    [Fact]
    public async Task NamesUnloggedTables_WhichARestartInPlaceKeeps()
    {
        var leader = await StartAsync(DefaultCluster with { Nodes = 2 }, new() { UseSynchronousMode = true });
        var replica = Cluster.Nodes.Single(node => node != leader);
        await RunAsync("edit-config --force -p shared_buffers=40MB");
        await RunAsync("rollout --dry-run", expected: "Point of no return: None");

        await leader.QueryAsync("CREATE UNLOGGED TABLE staging (id serial); INSERT INTO staging VALUES (7)");
        await leader.QueryAsync("CREATE DATABASE shop");
        var socket = $"host={leader.Configuration.RunDirectory} port={leader.Configuration.PostgresPort}";
        var shop = $"{socket} user={AgentConfiguration.Superuser} dbname=shop";
        (await RunClientAsync("psql", shop, "--command=CREATE UNLOGGED TABLE cart ()")).EnsureSuccess();

        await RunAsync("rollout --dry-run", expected: "cart in shop); to keep the rows");
        await RunAsync($"drain {leader.Name} --dry-run", expected: "Point of no return: The switchover");
        await RunAsync($"drain {replica.Name} --dry-run", expected: "Point of no return: None");
        await RunAsync("switchover --dry-run", expected: "would empty 2 unlogged tables");
        await leader.QueryAsync("ALTER DATABASE shop ALLOW_CONNECTIONS false");
        await RunAsync($"failover --dry-run --candidate {replica.Name}", expected: "not checked: the database shop");

        await RunAsync("rollout --force --drain-time 0 --keep-leader", expected: "Point of no return: None");
        Assert.Equal("40MB", await leader.QueryAsync("SHOW shared_buffers"));
        Assert.Equal("7", await leader.QueryAsync("TABLE staging"));
    }

    [Fact]
    public async Task CutoverNamesAForeignStandby()
    {
        const string Restore = "restore --dry-run --to-name one";
        var node = await StartAsync(DefaultCluster with { Nodes = 1 }, new() { CanUpgrade = true });
        await node.QueryAsync("CREATE UNLOGGED TABLE staging ()");
        await RunAsync("backup create --force");
        var wal = Directory.CreateDirectory(Path.Join(node.RootDirectory, "received")).FullName;
        var login = $"{node.Configuration.ReplicationConninfo} password='{node.Configuration.ReplicationPassword}'";
        var receiver = RunClientAsync("pg_receivewal", login, "--no-loop", $"--directory={wal}");
        await Eventually.HoldsAsync("the receiver streams", LongTimeout, async () =>
            await node.QueryAsync("SELECT state FROM pg_stat_replication") == "streaming"
        );

        await RunAsync(Restore, expected: "must be initialized again: pg_receivewal at");
        await RunAsync(Restore, expected: "the restore empties 1 unlogged table");
        await RunAsync("upgrade --to 18 --dry-run", expected: "must be initialized again: pg_receivewal at");
        await node.QueryAsync("SELECT pg_terminate_backend(pid) FROM pg_stat_replication");
        await receiver;

        Assert.DoesNotMatch("repository host|initialized again", (await Fixture.Ctl.RunAsync(Restore.Split(' '))).Out);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RestorePredictsWhetherBackupNeedsRepositoryHost(bool hasNewestPgBackRest)
    {
        var node = await StartAsync(DefaultCluster with { Nodes = 1 }, new() { CanUpgrade = hasNewestPgBackRest });
        await RunAsync("backup create --force");
        Fixture.Repository.UseRepositoryHost(node);

        var plan = await Fixture.Ctl.RunAsync("restore --dry-run --to-name one".Split(' '));

        plan.EnsureSuccess();
        var isWarned = plan.Out.Contains("the final backup will fail", StringComparison.Ordinal);
        await RunAsync("backup create --force", exitCode: isWarned ? 1 : 0);
    }

    private static Task<CommandResult> RunClientAsync(string program, string conninfo, params string[] arguments) =>
        CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, program),
            [$"--dbname={conninfo}", .. arguments],
            TimeSpan.FromMinutes(10)
        );
}
