using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Operations;

namespace HaAgent.EndToEnd.Tests.Operations;

public class ClusterRestoreTests : OperationsTestBase
{
    private const string Rows = "SELECT string_agg(n::text, ',' ORDER BY n) FROM t";
    private const string Now = "SELECT clock_timestamp()::text";

    private static readonly OperationsOptions Options = new()
    {
        UseSynchronousMode = true,
        UseWalDirectory = true,
        UseTablespace = true,
    };

    [Fact]
    public async Task CutsOverOnlyAfterTheInspection_AndKeepsTheOldData()
    {
        await StartWithBackupAsync(DefaultCluster with { Nodes = 2 });
        var leader = await Cluster.SwitchOverAsync(LongTimeout);
        await Fixture.WaitUntilHealthyAsync();
        await leader.QueryAsync("INSERT INTO t VALUES (2)");
        var time = await leader.QueryAsync(Now);
        await RunAsync("edit-config --force -p work_mem=7MB");
        await RunAsync("restore --force --to-time 2020-01-01", exitCode: 1, "no backup precedes the target");

        await RunAsync($"restore --force --inspect --to-time '{time}'", expected: "psql -h");
        await leader.QueryAsync("INSERT INTO t VALUES (3)");
        await RunAsync("backup create --force --type incr");
        await RunAsync("rollout --force", exitCode: 1, "waits for haagentctl operation resume");
        await RunAsync("operation resume --force");

        await AssertEverywhereAsync(Rows, "1,2");
        await AssertEverywhereAsync("SHOW work_mem", "7MB");
        Assert.Single(FindFiles("pg_control"), path => path.Contains("/old/", StringComparison.Ordinal));
        await RunAsync("restore --discard-old --force");
        Assert.Empty(FindFiles("*haagent-work"));
    }

    [Fact]
    [Trait("Tier", "Slow")]
    public async Task ReachesEachKindOfTarget_AndRefusesAGap()
    {
        var node = await StartWithBackupAsync(DefaultCluster with { Nodes = 1 });
        await RunAsync("edit-config --force -p max_connections=150");
        await RunAsync("rollout --force");
        await RunAsync("edit-config --force -p max_connections=100");
        await RunAsync("rollout --force");
        await node.QueryAsync("SELECT pg_create_restore_point('one')::text; INSERT INTO t VALUES (2)");
        var lsn = await node.QueryAsync("SELECT pg_current_wal_lsn()::text");
        await node.QueryAsync("INSERT INTO t VALUES (3)");
        var time = await node.QueryAsync(Now);
        await RunAsync("backup create --force --type incr");

        await RunAsync("restore --force --to-name typo", exitCode: 1, "the restore point was not found");
        await RunAsync("restore --force --to-name one");
        await AssertEverywhereAsync(Rows, "1");
        await RunAsync($"restore --force --to-lsn {lsn} --timeline 1");
        await AssertEverywhereAsync(Rows, "1,2");

        await RunAsync($"restore --force --to-time '{time}'");
        await AssertEverywhereAsync(Rows, "1,2,3");

        var lost = await SwitchWalAsync(node);
        await SwitchWalAsync(node);
        var files = Directory.GetFiles(
            Fixture.Repository.ArchiveDirectory,
            $"????????{lost[8..]}-*",
            SearchOption.AllDirectories
        );
        Array.ForEach(files, file => File.SetUnixFileMode(file, UnixFileMode.None));
        await RunAsync("restore --force --to-end", exitCode: 1, "the WAL archive cannot be read");
        Array.ForEach(files, File.Delete);
        await RunAsync("restore --dry-run --to-end", exitCode: 1, "has a gap after");
        await RunAsync("restore --force --to-end --accept-loss", expected: "not checked: a restore of the new backup");
        await AssertEverywhereAsync(Rows, "1,2,3");
    }

    [Fact]
    [Trait("Tier", "Slow")]
    public async Task Restores_WhenAllDataDirectoriesAreLost()
    {
        var leader = await StartWithBackupAsync(new() { Nodes = 2, UseWitness = false });
        await leader.QueryAsync("INSERT INTO t VALUES (2)");
        await SwitchWalAsync(leader);
        foreach (var node in Cluster.Nodes.Reverse())
        {
            await node.StopAsync(LongTimeout);
            Directory.Delete(node.DataDirectory, recursive: true);
        }

        Cluster.Nodes.ToList().ForEach(node => node.Start());
        await Task.WhenAll(Cluster.Nodes.Select(node => TestCluster.WaitForCyclesAsync(node, 2, LongTimeout)));

        await RunAsync("restore --force --to-end");

        await AssertEverywhereAsync(Rows, "1,2");
    }

    [Theory]
    [Trait("Tier", "Slow")]
    [InlineData("stop_cluster", true)]
    [InlineData("inspect", true)]
    [InlineData("commit", false)]
    [InlineData("start_primary", true)]
    [InlineData("rebuild", false)]
    public async Task Finishes_WhenItsExecutorIsKilled(string action, bool killsHost)
    {
        const string Approval = "POST /approve-operation";
        var leader = await StartWithBackupAsync(new() { Nodes = 2 });
        await leader.QueryAsync("SELECT pg_create_restore_point('one')::text; INSERT INTO t VALUES (2)");
        await RunAsync("restore --force --inspect --to-name one");
        var approvals = CountLogLines(leader, Approval);
        var resume = action == "inspect" ? null : RunAsync("operation resume --force");
        if (resume is not null)
        {
            // The next step can begin before the agent has responded to haagentctl, which would fail if the agent were
            // killed then. haagentctl sends its approval only after it has received the response.
            await Eventually.HoldsAsync("the command has its response", LongTimeout, () =>
                CountLogLines(leader, Approval) > approvals
            );
        }

        (await KillExecutorAsync(action, killsHost)).Start();
        await (resume ?? RunAsync("operation resume --force"));

        await AssertEverywhereAsync(Rows, "1");
        Assert.Empty(await Cluster.StopWitnessAndGetViolationsAsync());
    }

    private static async Task<string> SwitchWalAsync(TestNode node)
    {
        await node.QueryAsync("UPDATE t SET n = n");
        var name = await node.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        await Eventually.HoldsAsync("the segment is archived", LongTimeout, () =>
            File.Exists(Path.Join(node.DataDirectory, "pg_wal", "archive_status", $"{name}.done"))
        );
        return name!;
    }

    private async Task<TestNode> StartWithBackupAsync(ClusterOptions cluster)
    {
        var leader = await StartAsync(cluster, Options);
        await leader.QueryAsync("CREATE TABLE t AS SELECT 1 AS n");
        await RunAsync("backup create --force");
        return leader;
    }
}
