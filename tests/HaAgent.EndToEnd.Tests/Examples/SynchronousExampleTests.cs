using HaAgent.Testing;

namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs packaging/examples/synchronous/README.md.</summary>
public class SynchronousExampleTests() : DeploymentTestBase("synchronous")
{
    [Fact]
    public async Task LosesNoCommit_ThroughSwitchoverAndLossOfOneOrTwoHosts()
    {
        await InstallAsync("10.0.0.21:5000");
        await AssertEtcdRefusesStrangersAsync();
        await AssertOldSettingsAreAcceptedAsync();
        await SwitchOverAsync("with health checks only");
        await LoseAndRestoreLeaderHostAsync();
        await KillOnlyProxyAsync();
        await StopBothStandbysAsync();
        await LoseBothStandbyHostsAsync();
        await StopClientsAndAssertSafetyAsync(writesAnswer: "unknown");
    }

    private async Task AssertOldSettingsAreAcceptedAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        Assert.True(leader.HasLogged("bootstrap.users: is ignored"));
        Assert.Equal("128MB", await leader.QueryAsync("SHOW wal_keep_size"));
        const string ReadLeader = ". /etc/profile.d/etcdctl.sh; etcdctl get --print-value-only /db/demo/leader";
        Assert.Equal(leader.Name, await leader.RunAsync(ReadLeader));
        var segment = await leader.QueryAsync("SELECT pg_walfile_name(pg_switch_wal())");
        await leader.WaitUntilAsync($"test -f /var/lib/postgresql/archive/{segment}");
    }

    /// <summary>etcd keeps its quorum, so the primary serves reads, and commits wait for a standby.</summary>
    private async Task StopBothStandbysAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        var standbys = Servers.Where(host => host != leader).ToList();

        await Task.WhenAll(standbys.Select(host => host.RunAsync("systemctl stop haagent")));

        await leader.WaitForLogAsync("Commits will be delayed");
        await Eventually.HoldsAsync("a commit waits", Timeout, async () =>
            await leader.QueryAsync("SELECT count(*) > 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'") == "t"
        );
        await Task.WhenAll(standbys.Select(host => host.RunAsync("systemctl start haagent")));
        await WaitForCommitAsync();
    }

    /// <summary>etcd loses its quorum, so the primary becomes read-only until one of the hosts is back.</summary>
    private async Task LoseBothStandbyHostsAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        var standbys = Servers.Where(host => host != leader).ToList();

        await Task.WhenAll(standbys.Select(host => host.SwitchOffAsync()));

        await leader.WaitUntilAsync(
            "sleep 1; runuser -u postgres -- psql -Atc 'SELECT pg_is_in_recovery()' | grep -x t"
        );
        await standbys[0].SwitchOnAsync();
        await WaitForCommitAsync();
        await standbys[1].SwitchOnAsync();
        await WaitUntilHealthyAsync();
    }
}
