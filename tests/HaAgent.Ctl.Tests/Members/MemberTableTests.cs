using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using HaAgent.Ctl.Tests.Doubles;

namespace HaAgent.Ctl.Tests.Members;

public class MemberTableTests
{
    [Fact]
    public async Task ShowsTitleLagColumnsAndPorts()
    {
        var result = await new InProcessCtl(SampleClusters.TwoMembers()).RunAsync("list", "batman");
        Assert.Equal(
            """
            + Cluster: batman (7277694203142172922) -+-----------+----+-------------+-----+------------+-----+
            | Member      | Host           | Role    | State     | TL | Receive LSN | Lag | Replay LSN | Lag |
            +-------------+----------------+---------+-----------+----+-------------+-----+------------+-----+
            | postgresql0 | 127.0.0.1:5432 | Leader  | running   |  5 |             |     |            |     |
            | postgresql1 | 127.0.0.1:5433 | Replica | streaming |  5 |   0/40004E8 |   0 |  0/40004E8 |   0 |
            +-------------+----------------+---------+-----------+----+-------------+-----+------------+-----+

            """,
            result.Out
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task OmitsPorts_WhenAllAreDefaultAndHostsDiffer()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync("list", "batman");
        Assert.Contains(
            "| n0     | 10.0.0.1 | Leader  | running   |  1 |             |     |            |     |",
            result.Out,
            Ordinal
        );
        Assert.DoesNotContain("5432", result.Out, Ordinal);
    }

    [Fact]
    public async Task ShowsDefaultPorts_WhenMembersShareHost()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson("10.0.0.2");
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.Contains("| 10.0.0.1:5432 |", result.Out, Ordinal);
    }

    [Fact]
    public async Task IsEmptyAndUninitialized_WhenClusterDoesNotExist()
    {
        var result = await new InProcessCtl() { ProgramName = "patronictl" }.RunAsync("list", "nowhere");
        Assert.Equal(
            """
            + Cluster: nowhere (uninitialized) -+-------------+-----+------------+-----+
            | Member | Host | Role | State | TL | Receive LSN | Lag | Replay LSN | Lag |
            +--------+------+------+-------+----+-------------+-----+------------+-----+
            +--------+------+------+-------+----+-------------+-----+------------+-----+

            """,
            result.Out
        );
        Assert.Equal(0, result.ExitCode);
    }

    [Fact]
    public async Task TruncatesTitleToTableWidth()
    {
        var name = new string('x', 100);
        var result = await new InProcessCtl(new FakeClusterDcs(), name).RunAsync("list", name);
        var lines = result.Out.Split('\n');
        Assert.Equal(lines[1].Length, lines[0].Length);
        Assert.EndsWith("x+", lines[0], Ordinal);
    }

    [Fact]
    public async Task ShowsInitializing_DuringBootstrap()
    {
        var result = await new InProcessCtl(new FakeClusterDcs { ["initialize"] = "" }).RunAsync("list", "batman");
        Assert.StartsWith("+ Cluster: batman (initializing) ", result.Out, Ordinal);
    }

    [Theory]
    [InlineData(524_288, 0)] // 0.5 MiB rounds down
    [InlineData(524_289, 1)]
    [InlineData(1_572_864, 2)] // 1.5 MiB rounds up
    [InlineData(2_621_440, 2)] // 2.5 MiB rounds down
    [InlineData(-5_000_000, 0)]
    public async Task RoundsLagToMebibytesHalfToEven(long lagBytes, long expected)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", lsn: 67108960 - lagBytes);
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        var member = System.Text.Json.Nodes.JsonNode.Parse(result.Out)!.AsArray()[1]!;
        Assert.Equal(
            (expected, expected),
            (member["Receive Lag"]!.GetValue<long>(), member["Replay Lag"]!.GetValue<long>())
        );
    }

    [Fact]
    public async Task ShowsUnknownAndNoLag_WhenLsnIsMissing()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] =
            """{"conn_url":"postgres://10.0.0.2:5432/postgres","state":"stopped","role":"demoted"}""";
        var pretty = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.Contains(
            "| n1     | 10.0.0.2 | Replica | stopped   |    |     unknown |     |    unknown |     |",
            pretty.Out,
            Ordinal
        );
        var json = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Contains(
            """{"Cluster": "batman", "Member": "n1", "Host": "10.0.0.2", "Role": "Replica", "State": "stopped", "Receive LSN": "unknown", "Replay LSN": "unknown"}""",
            json.Out,
            Ordinal
        );
    }

    [Theory]
    [InlineData("\"replication_state\":\"streaming\",", "0/4000060", "unknown")]
    [InlineData("", "unknown", "0/4000060")]
    public async Task ChoosesColumnByReplicationState_WhenMemberHasOnlyOneLsn(
        string state,
        string received,
        string replayed
    )
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] =
            $$"""{"conn_url":"postgres://10.0.0.2:5432/postgres",{{state}}"state":"running","role":"replica","xlog_location":67108960}""";
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "tsv");
        var cells = result.Out.Split('\n')[2].Split('\t');
        Assert.Equal((received, replayed), (cells[6], cells[8]));
    }

    [Theory]
    [InlineData(
        """{"synchronous_mode":true}""",
        """{"leader":"n0","quorum":0,"sync_standby":"N1"}""",
        "Leader,Sync Standby,Replica"
    )]
    [InlineData(
        """{"synchronous_mode":"quorum"}""",
        """{"leader":"n0","quorum":1,"sync_standby":"n1,n2"}""",
        "Leader,Quorum Standby,Quorum Standby"
    )]
    [InlineData(
        """{"synchronous_mode":false}""",
        """{"leader":"n0","quorum":0,"sync_standby":"n1"}""",
        "Leader,Replica,Replica"
    )]
    [InlineData("""{"standby_cluster":{"host":"10.1.1.1"}}""", """{}""", "Standby Leader,Replica,Replica")]
    public async Task DerivesRolesFromConfigAndSyncKey(string config, string sync, string roles)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = config;
        cluster["sync"] = sync;
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "tsv");
        Assert.Equal(roles, string.Join(',', result.Out.Split('\n')[1..4].Select(line => line.Split('\t')[3])));
    }

    [Theory]
    [InlineData("running", "\u001b[32mrunning\u001b[0m")]
    [InlineData("crashed", "\u001b[31mcrashed\u001b[0m")]
    [InlineData("start failed", "\u001b[31mstart failed\u001b[0m")]
    [InlineData("starting", "\u001b[33mstarting\u001b[0m")]
    public async Task ColorsStatesOnTerminal(string state, string expected)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] =
            $$"""{"conn_url":"postgres://10.0.0.2:5432/postgres","state":"{{state}}","role":"replica"}""";
        var plain = (await new InProcessCtl(cluster).RunAsync("list", "batman")).Out;
        var result = await new InProcessCtl(cluster)
        {
            OutputIsTerminal = true,
            Environment = new() { ["TERM"] = "xterm" },
        }.RunAsync("list", "batman");
        Assert.DoesNotContain('\u001b', plain);
        Assert.Contains($"| {expected} ", result.Out.Split('\n')[4], Ordinal);
        Assert.Equal(plain, Regex.Replace(result.Out, @"\e\[[0-9;]+m", ""));
    }

    [Theory]
    [InlineData(0, "\u001b[32m0\u001b[0m")]
    [InlineData(1, "\u001b[33m1\u001b[0m")]
    [InlineData(2, "\u001b[31m2\u001b[0m")]
    public async Task ColorsRoleAndLag_UnlessNoColorIsSet(int mebibytes, string expected)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson("10.0.0.2", lsn: 67108960 - (mebibytes << 20));
        var runner = new InProcessCtl(cluster) { OutputIsTerminal = true };
        var lines = (await runner.RunAsync("list", "batman")).Out.Split('\n');
        Assert.Contains("| \u001b[1;32mLeader\u001b[0m ", lines[3], Ordinal);
        Assert.EndsWith($" {expected} |", lines[4], Ordinal);
        Assert.DoesNotContain('\u001b', (await runner.RunAsync("list", "batman", "-f", "tsv")).Out);
        runner.Environment["NO_COLOR"] = "1";
        Assert.DoesNotContain('\u001b', (await runner.RunAsync("list", "batman")).Out);
    }

    [Fact]
    public async Task ShowsAllMembersAsReplicas_WhenThereIsNoLeader()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["leader"] = null;
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "tsv");
        Assert.Contains("batman\tn0\t10.0.0.1\tReplica\trunning\t1\tunknown\t\t0/4000060\t0\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task ShowsPendingRestartAndHidesLongReasons()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: """
            ,"pending_restart":true,"pending_restart_reason":{"wal_level":{"old_value":"replica","new_value":"logical"},"shared_preload_libraries":{"old_value":"a_long_name,another_long_name","new_value":"x"}}
            """.Trim()
        );
        var pretty = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.Contains("| Pending restart | Pending restart reason                        |", pretty.Out, Ordinal);
        Assert.Contains("| *               | wal_level: replica->logical                   |\n|", pretty.Out, Ordinal);
        Assert.Contains("|                 | shared_preload_libraries: [hidden - too long] |\n+", pretty.Out, Ordinal);

        var json = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Contains(
            "\"Pending restart\": \"*\", \"Pending restart reason\": \"wal_level: replica->logical\\nshared_preload_libraries: a_long_name,another_long_name->x\"}",
            json.Out,
            Ordinal
        );
    }

    [Fact]
    public async Task ShowsScheduledRestart()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n2"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.3",
            extraFields: ""","scheduled_restart":{"schedule":"2099-01-01T00:00:00+00:00","role":"replica","postgres_version":"16.1"}"""
        );
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.Contains("| 2099-01-01T00:00:00+00:00 if version < 16.1 |", result.Out, Ordinal);
    }

    [Fact]
    public async Task FormatsTagsForEachOutputFormat()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] = SampleClusters.ReplicaMemberJson(
            "10.0.0.2",
            extraFields: ""","tags":{"nofailover":true,"clonefrom":true}"""
        );
        var pretty = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.Equal(
            """
            + Cluster: batman (7710413840860529352) --+----+-------------+-----+------------+-----+------------------+
            | Member | Host     | Role    | State     | TL | Receive LSN | Lag | Replay LSN | Lag | Tags             |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+------------------+
            | n0     | 10.0.0.1 | Leader  | running   |  1 |             |     |            |     |                  |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+------------------+
            | n1     | 10.0.0.2 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 | clonefrom: true  |
            |        |          |         |           |    |             |     |            |     | nofailover: true |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+------------------+
            | n2     | 10.0.0.3 | Replica | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 |                  |
            +--------+----------+---------+-----------+----+-------------+-----+------------+-----+------------------+

            """,
            pretty.Out
        );
        var tsv = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "tsv");
        Assert.EndsWith("\t{clonefrom: true, nofailover: true}", tsv.Out.Split('\n')[2], Ordinal);
        var json = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Contains("\"Tags\": {\"nofailover\": true, \"clonefrom\": true}}", json.Out, Ordinal);
    }

    [Fact]
    public async Task ShowsAllColumns_WhenExtended()
    {
        var result = await new InProcessCtl(SampleClusters.ThreeMembers()).RunAsync(
            "list",
            "batman",
            "-e",
            "-f",
            "tsv"
        );
        Assert.Equal(
            "Cluster\tMember\tHost\tRole\tState\tTL\tReceive LSN\tReceive Lag\tReplay LSN\tReplay Lag\tPending restart\tPending restart reason\tScheduled restart\tTags\tAgent",
            result.Out.Split('\n')[0]
        );
    }

    [Fact]
    public async Task ShowsEachMembersAgentOnlyWhenExtended()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n0"] = """{"version":"4.1.4","haagent":{"version":"1.2.3"}}""";
        cluster["members/n1"] = """{"version":"3.0.2"}""";
        cluster["members/n2"] = "{}";

        var extended = await new InProcessCtl(cluster).RunAsync("list", "batman", "-e", "-f", "json");
        var plain = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");

        Assert.Equal(
            ["HaAgent 1.2.3", "Patroni 3.0.2", null],
            JsonNode.Parse(extended.Out)!.AsArray().Select(member => (string?)member!["Agent"])
        );
        Assert.DoesNotContain("Agent", plain.Out, Ordinal);
    }

    [Theory]
    [InlineData("""{"ttl":5}""", "in force (ttl=5, loop_wait=1, retry_timeout=2, failsafe_mode=on)")]
    [InlineData("""{}""", "not in force, because the leader n0 does not use it yet")]
    [InlineData("null", "not in force, because member n0 is not known to run HaAgent")]
    [InlineData(
        """{"short_ttl_blocked_by":"p"}""",
        "not in force, because member p is not known to run HaAgent and was seen within the last hour"
    )]
    public async Task ShowsWhetherFailoverProfileIsInForce(string agentFields, string expected)
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"ttl":30,"haagent":{"failover_profile":"fast"}}""";
        foreach (var key in new[] { "members/n0", "members/n1", "members/n2" })
        {
            cluster[key] = $$"""{"state":"running","haagent":{{agentFields}}}""";
        }

        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.EndsWith($" Timing: failover profile \"fast\" is {expected}\n", result.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ShowsMaintenanceModeAndScheduledSwitchoverInFooter()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["config"] = """{"pause":true}""";
        cluster["failover"] = """{"leader":"n0","member":"n2","scheduled_at":"2023-09-13T18:00:00-03:00"}""";
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.EndsWith(
            """
            +
             Maintenance mode: on
             Switchover scheduled at: 2023-09-13T18:00:00-03:00
                                from: n0
                                  to: n2

            """,
            result.Out,
            Ordinal
        );
        var json = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.DoesNotContain("Maintenance", json.Out, Ordinal);
    }

    [Fact]
    public async Task ShowsBaseBackupProgressAndProblemsInFooter()
    {
        var cluster = SampleClusters.ThreeMembers();
        cluster["members/n1"] =
            """{"state":"creating replica","role":"uninitialized","haagent":{"copied_bytes":1234567890}}""";
        cluster["members/n2"] =
            """{"state":"stopped","role":"uninitialized","haagent":{"problem":"replica creation failed twice"}}""";
        var result = await new InProcessCtl(cluster).RunAsync("list", "batman");
        Assert.EndsWith(
            """
            +
             n1: base backup in progress, 1,234 MB copied
             n2: replica creation failed twice

            """,
            result.Out,
            Ordinal
        );
        var json = await new InProcessCtl(cluster).RunAsync("list", "batman", "-f", "json");
        Assert.Contains("\"Problem\": \"replica creation failed", json.Out, Ordinal);
    }
}
