using System.Text.Json.Nodes;
using HaAgent.EndToEnd.Tests.Operations;
using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.StandbyClusters;

/// <summary>Tests two clusters of one member each that exchange WAL only through an archive.</summary>
public class ArchiveStandbyClusterTests : ClusterTestBase
{
    private static readonly string[] Callbacks = ["on_start", "on_stop", "on_restart", "on_role_change"];

    [Fact]
    public async Task ExchangesRolesWithoutForkAndWithPatronisCallbacks()
    {
        var east = await StartMemberAsync("east", standbyCluster: null);
        await Cluster.WaitForLeaderAsync(east, LongTimeout);
        var archive = ServiceUser.CreateDirectory(
            Path.Combine(Cluster.RootDirectory, "archive"),
            (UnixFileMode)0b111_000_000
        );
        var restoreCommand = $"sleep 0.3; cp {archive}/%f %p";

        // The command is unknown to the agent's configuration. A promoted copy of this server inherits it.
        await east.QueryAsync(
            $"ALTER SYSTEM SET archive_command = 'cp %p {archive}/new && mv {archive}/new {archive}/%f'"
        );
        await east.QueryAsync("SELECT pg_reload_conf(); CREATE TABLE t (n int); CHECKPOINT");
        var source = new JsonObject
        {
            ["host"] = east.Configuration.Address,
            ["port"] = east.Configuration.PostgresPort,
        };
        var west = await StartMemberAsync("west", source);
        await WaitForCallAsync(west, "on_start standby_leader");
        await SetStandbyClusterAsync(
            west,
            new()
            {
                ["host"] = null,
                ["port"] = null,
                ["restore_command"] = restoreCommand,
            }
        );
        await Eventually.HoldsAsync("west does not stream", LongTimeout, async () =>
            await west.QueryAsync("SHOW primary_conninfo") == ""
            && await east.QueryAsync("SELECT count(*) FROM pg_stat_replication") == "0"
        );

        await east.QueryAsync("INSERT INTO t VALUES (1)");
        await SetStandbyClusterAsync(east, new() { ["restore_command"] = restoreCommand });
        await WaitForCallAsync(east, "on_role_change standby_leader");
        var end = await east.QueryAsync("SELECT pg_last_wal_replay_lsn()");
        await Eventually.HoldsAsync("west has replayed the shutdown checkpoint", LongTimeout, async () =>
            await west.QueryAsync($"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t"
        );
        await SetStandbyClusterAsync(west, null);
        await WaitForCallAsync(west, "on_role_change primary");
        await west.QueryAsync("INSERT INTO t VALUES (2)");

        // The archive has no WAL of the new timeline yet.
        await west.QueryAsync("SELECT pg_switch_wal()");
        await Eventually.HoldsAsync("east follows the new timeline", LongTimeout, async () =>
            await east.QueryAsync("SELECT count(*) FROM t") == "2"
        );

        await east.StopAsync(LongTimeout);
        Assert.Equal(["on_start standby_leader", "on_role_change primary"], ReadCalls(west));
        Assert.Equal(
            ["on_start primary", "on_stop primary", "on_role_change standby_leader", "on_stop standby_leader"],
            ReadCalls(east)
        );

        // Switch back with the two commands.
        east.Start();
        await Eventually.HoldsAsync("east leads again", LongTimeout, async () =>
            await east.Rest.CheckHealthAsync("/standby-leader") == 200
        );
        await west.QueryAsync("INSERT INTO t VALUES (3)");
        var demoted = await Cluster.Ctl.RunAsync([
            "demote-cluster",
            "west",
            "--restore-command",
            restoreCommand,
            "--force",
        ]);
        Assert.True(demoted.ExitCode == 0, demoted.Out + demoted.Err);
        end = await west.QueryAsync("SELECT pg_last_wal_replay_lsn()");
        await Eventually.HoldsAsync("east has replayed the shutdown checkpoint", LongTimeout, async () =>
            await east.QueryAsync($"SELECT pg_last_wal_replay_lsn() >= '{end}'") == "t"
        );
        await Cluster.Ctl.ExpectAsync("promote-cluster east --force", 0, "successfully promoted");
        await east.QueryAsync("INSERT INTO t VALUES (4)");
        Assert.Equal("4", await east.QueryAsync("SELECT count(*) FROM t"));
    }

    private static async Task SetStandbyClusterAsync(TestNode node, JsonObject? section)
    {
        var response = await node.Rest.PatchConfigAsync(new() { ["standby_cluster"] = section });
        Assert.True(response.StatusCode == 200, response.Body);
    }

    private static string GetCallFile(TestNode node) => Path.Combine(node.RootDirectory, "calls");

    private static string[] ReadCalls(TestNode node) =>
        File.Exists(GetCallFile(node)) ? File.ReadAllLines(GetCallFile(node)) : [];

    private static Task<TimeSpan> WaitForCallAsync(TestNode node, string call) =>
        Eventually.HoldsAsync($"{node.Name} has run {call}", LongTimeout, () => ReadCalls(node).Contains(call));

    private async Task<TestNode> StartMemberAsync(string name, JsonObject? standbyCluster)
    {
        // restore_command takes longer than this interval, so PostgreSQL never waits at the end of the archive.
        var parameters = new JsonObject { ["archive_mode"] = "on", ["wal_retrieve_retry_interval"] = "200ms" };
        var dcs = new JsonObject { ["postgresql"] = new JsonObject { ["parameters"] = parameters } };
        if (standbyCluster is not null)
        {
            dcs["standby_cluster"] = standbyCluster;
        }

        var cluster = await PrepareAsync(
            new ClusterOptions
            {
                Scope = name,
                Nodes = 1,
                Names = [name],
                SharedDcs = standbyCluster is null ? null : Cluster.Dcs,
                UseWitness = false,
                LoopWaitSeconds = 1,
                DcsOverrides = dcs,
            }
        );
        var node = cluster.Nodes[0];
        var command = $"""/bin/sh -c 'echo $1 $2 >> "$0"' {ShellText.Quote(GetCallFile(node))}""";
        var callbacks = new JsonObject(Callbacks.Select(callback => KeyValuePair.Create(callback, (JsonNode?)command)));
        node.WriteConfiguration(
            node.Configuration with
            {
                LocalOverrides = new() { ["postgresql"] = new JsonObject { ["callbacks"] = callbacks } },
            }
        );
        node.Start();
        return node;
    }
}
