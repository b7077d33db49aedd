using HaAgent.Ctl.Settings;
using HaAgent.Ctl.Tests.Doubles;
using HaAgent.Testing.Etcd;

namespace HaAgent.Ctl.Tests.DcsAccess;

/// <summary>
/// Runs <c>haagentctl</c> commands against a real etcd. The keys were captured from a three-node cluster.
/// </summary>
[Collection(nameof(ConnectTimeoutSensitive))]
public sealed class ClusterDcsTests : IAsyncLifetime
{
    private const string Config =
        """{"ttl":20,"loop_wait":2,"retry_timeout":4,"maximum_lag_on_failover":1048576,"postgresql":{"use_pg_rewind":true,"use_slots":true,"parameters":{"max_connections":50,"wal_level":"logical"}},"slots":{"perm1":{"type":"physical"},"lslot":{"type":"logical","database":"postgres","plugin":"pgoutput"}},"failsafe_mode":true,"synchronous_mode":"quorum"}""";

    private EtcdServers _etcd = null!; // set by InitializeAsync
    private TimeProvider _dcsClock = new SlowClock();

    public async ValueTask InitializeAsync() => _etcd = await EtcdServers.StartAsync();

    public ValueTask DisposeAsync() => _etcd.DisposeAsync();

    [Fact]
    public async Task ListsCluster()
    {
        await WriteSampleClusterAsync();
        var result = await RunAsync("list", "batman");
        Assert.Equal(
            """
            + Cluster: batman (7710413840860529352) ---------+----+-------------+-----+------------+-----+-----------------+-----------------------------+-----------------+
            | Member | Host     | Role           | State     | TL | Receive LSN | Lag | Replay LSN | Lag | Pending restart | Pending restart reason      | Tags            |
            +--------+----------+----------------+-----------+----+-------------+-----+------------+-----+-----------------+-----------------------------+-----------------+
            | n0     | 10.0.0.1 | Leader         | running   |  1 |             |     |            |     |                 |                             | datacenter: dc1 |
            +--------+----------+----------------+-----------+----+-------------+-----+------------+-----+-----------------+-----------------------------+-----------------+
            | n1     | 10.0.0.2 | Quorum Standby | streaming |  1 |   0/4000060 |   0 |  0/4000060 |   0 |                 |                             | clonefrom: true |
            |        |          |                |           |    |             |     |            |     |                 |                             | datacenter: dc1 |
            +--------+----------+----------------+-----------+----+-------------+-----+------------+-----+-----------------+-----------------------------+-----------------+
            | n2     | 10.0.0.3 | Replica        | running   |  1 |     unknown |     |  0/4000060 |   0 | *               | wal_level: replica->logical | datacenter: dc1 |
            +--------+----------+----------------+-----------+----+-------------+-----+------------+-----+-----------------+-----------------------------+-----------------+
             Switchover scheduled at: 2026-11-21T00:14:25+00:00
                                from: n1
                                  to: n0

            """,
            result.Out
        );
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
    }

    [Fact]
    public async Task ListsNothing_WhenClusterDoesNotExist()
    {
        var result = await RunAsync("list", "nowhere", "-f", "json");
        Assert.Equal(
            (1, "[]\n", "Error: The DCS has no cluster nowhere. Check the name and the namespace setting.\n"),
            (result.ExitCode, result.Out, result.Error)
        );
    }

    [Fact]
    public async Task WritesConfig_UnlessItChangedConcurrently()
    {
        await WriteSampleClusterAsync();
        var result = await RunAsync("edit-config", "batman", "-q", "--force", "-s", "pause=true", "-s", "slots=null");
        Assert.Equal((0, "Configuration changed\n"), (result.ExitCode, result.Out));
        var changed = Config.Replace(
            ""","slots":{"perm1":{"type":"physical"},"lslot":{"type":"logical","database":"postgres","plugin":"pgoutput"}}""",
            "",
            Ordinal
        );
        Assert.Equal(changed[..^1] + ",\"pause\":true}", await GetAsync("config"));

        using var directory = new CtlTestDirectory();
        var editor = directory.WriteScript(
            "editor",
            $"sed -i s/20/40/ \"$1\"; etcdctl --endpoints {_etcd.Hosts} put /service/batman/config '{SampleClusters.DefaultConfig}' >/dev/null"
        );
        var conflicting = await RunAsync(
            new Dictionary<string, string> { ["EDITOR"] = editor },
            "edit-config",
            "batman",
            "--force"
        );
        Assert.Equal(
            (1, "Error: Config modification aborted due to concurrent changes\n"),
            (conflicting.ExitCode, conflicting.Error)
        );
        Assert.Equal(SampleClusters.DefaultConfig, await GetAsync("config"));
    }

    [Fact]
    public async Task WritesFailoverKey_WhenNoMemberIsReachable()
    {
        await WriteSampleClusterAsync();
        var result = await RunAsync("failover", "batman", "--candidate", "n2", "--force");

        // No agent runs, so the wait for the new leader times out.
        Assert.Equal((1, """{"member":"n2"}"""), (result.ExitCode, await GetAsync("failover")));
    }

    [Fact]
    public async Task ClearsScheduledSwitchover_WhenNoMemberIsReachable()
    {
        await WriteSampleClusterAsync();
        var result = await RunAsync("flush", "batman", "switchover");
        Assert.Equal((0, "{}"), (result.ExitCode, await GetAsync("failover")));
        Assert.EndsWith(" Could not find any accessible member of cluster batman\n", result.Out, Ordinal);
    }

    [Fact]
    public async Task RemovesClusterButNotOneWithSamePrefix()
    {
        await WriteSampleClusterAsync();
        await EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman2/leader", "other");
        var result = await RunAsync([], "batman\nYes I am aware\nn0\n", ["remove", "batman"]);
        Assert.Equal((0, ""), (result.ExitCode, result.Error));
        var remainingKeys = await EtcdCtl.RunAsync(_etcd.Hosts, "get", "--keys-only", "--prefix", "/service/");
        Assert.Equal("/service/batman2/leader", remainingKeys.Trim());
    }

    [Fact]
    public async Task TimesOut_WhenEtcdIsUnresponsive()
    {
        _dcsClock = TimeProvider.System;
        _etcd.Members[0].Freeze();
        var result = await RunAsync("list", "batman");
        Assert.Equal((1, ""), (result.ExitCode, result.Out));
        Assert.StartsWith(
            $"Error: Cannot read the cluster from etcd at {_etcd.Hosts}. Check that etcd is running",
            result.Error,
            Ordinal
        );
    }

    private async Task WriteSampleClusterAsync()
    {
        const string Api = FakeMemberApi.UnreachableUrl;
        await PutAsync("initialize", "7710413840860529352");
        await PutAsync("config", Config);
        await PutAsync("leader", "n0");
        await PutAsync(
            "members/n0",
            SampleClusters.PrimaryMemberJson("10.0.0.1", Api, ""","tags":{"datacenter":"dc1"}""")
        );
        await PutAsync(
            "members/n1",
            SampleClusters.ReplicaMemberJson(
                "10.0.0.2",
                Api,
                extraFields: ""","tags":{"clonefrom":true,"datacenter":"dc1"}"""
            )
        );
        await PutAsync(
            "members/n2",
            """{"conn_url":"postgres://10.0.0.3:5432/postgres","api_url":"http://127.0.0.1:1/patroni","state":"running","role":"replica","version":"4.1.4","tags":{"datacenter":"dc1"},"pending_restart":true,"pending_restart_reason":{"wal_level":{"old_value":"replica","new_value":"logical"}},"xlog_location":67108960,"replay_lsn":67108960,"timeline":1}"""
        );
        await PutAsync("failover", """{"leader":"n1","member":"n0","scheduled_at":"2026-11-21T00:14:25+00:00"}""");
        await PutAsync("sync", """{"leader":"n0","quorum":1,"sync_standby":"n1"}""");
        await PutAsync("history", "[]");
        await PutAsync(
            "status",
            """{"optime":67108960,"slots":{"n1":67108960,"n2":67108960,"n0":67108960},"retain_slots":["n0","n1","n2"]}"""
        );
        await PutAsync("failsafe", """{"n0":"http://10.0.0.1:8008/patroni"}""");
    }

    private Task<string> PutAsync(string key, string value) =>
        EtcdCtl.RunAsync(_etcd.Hosts, "put", "/service/batman/" + key, value);

    private async Task<string> GetAsync(string key) =>
        (await EtcdCtl.RunAsync(_etcd.Hosts, "get", "--print-value-only", "/service/batman/" + key)).TrimEnd('\n');

    private Task<CtlRunResult> RunAsync(params string[] arguments) =>
        RunAsync(new Dictionary<string, string>(), arguments);

    private Task<CtlRunResult> RunAsync(Dictionary<string, string> environment, params string[] arguments) =>
        RunAsync(environment, input: "", arguments);

    private Task<CtlRunResult> RunAsync(Dictionary<string, string> environment, string input, string[] arguments)
    {
        environment["PATRONI_ETCD3_HOSTS"] = _etcd.Hosts;
        environment["HOME"] = "/nowhere";
        return new InProcessCtl
        {
            Sources = new ConfiguredSources(environment, _dcsClock),
            Environment = environment,
            Input = input,
        }.RunAsync(arguments);
    }

    /// <summary>Stretches the DCS timeout of 5 s, which includes the JIT compilation of the gRPC client.</summary>
    private sealed class SlowClock : TimeProvider
    {
        private const int Factor = 10;

        public override long GetTimestamp() => base.GetTimestamp() / Factor;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime > TimeSpan.Zero ? dueTime * Factor : dueTime, period);
    }
}
