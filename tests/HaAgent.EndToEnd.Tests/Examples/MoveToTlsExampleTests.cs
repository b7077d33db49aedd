namespace HaAgent.EndToEnd.Tests.Examples;

/// <summary>Runs docs/configure/move-to-tls.md.</summary>
public class MoveToTlsExampleTests() : DeploymentTestBase("haproxy-keepalived")
{
    private const string DescribeServerAndLock = """
        head -n1 /var/lib/postgresql/*/demo/postmaster.pid
        [[ ! -e /etc/ssl/demo/etcdctl.env ]] || . /etc/ssl/demo/etcdctl.env
        etcdctl get /service/demo/leader -w fields | grep -E '"(Value|CreateRevision)"'
        """;

    /// <summary>Removes the protection of etcd, which a cluster from an older guide does not have.</summary>
    protected override string Edits =>
        """
            sed -Ei 's/https:/http:/g; /CERT|_FILE=/d; /LISTEN_CLIENT/ s|$|,http://127.0.0.1:2379|' db?/default/etcd
            sed -Ei '/^  (protocol|cacert|cert|key):/d' db/haagent/haagent.yml
            : >db/profile.d/etcdctl.sh
            """;

    private string Psql => $"PGPASSWORD={Deployment.AppPassword} psql -U app";

    [Fact]
    public async Task KeepsLeaderAndWrites_AndFailsOverAfterwards()
    {
        await InstallAsync("10.0.0.21:5000");
        await ApplyTutorialSettingsAsync();
        var before = await Task.WhenAll(Servers.Select(host => host.RunAsync(DescribeServerAndLock)));
        var start = TimeProvider.System.GetTimestamp();
        var failures = Application.FailureCount;

        await FollowPageAsync();
        await AssertEveryConnectionNeedsTlsAsync();
        await AssertEtcdRefusesStrangersAsync();

        await WaitForCommitAsync();
        RecordWriteGap("the move to TLS", start);
        Assert.True(Application.FailureCount == failures, Application.LastFailure);
        Assert.Equal(before, await Task.WhenAll(Servers.Select(host => host.RunAsync(DescribeServerAndLock))));

        await WaitForSynchronousStandbyAsync();
        await LoseAndRestoreLeaderHostAsync();
        await StopClientsAndAssertSafetyAsync(writesAnswer: "unknown");
    }

    /// <summary>Fast health checks expose interruptions that the example would hide.</summary>
    private async Task ApplyTutorialSettingsAsync()
    {
        await Deployment["proxy1"]
            .RunAsync(
                """
                sed -i 's/inter 3s fall 3 rise 2/inter 1s fastinter 250ms fall 2 rise 1/' /etc/haproxy/haproxy.cfg
                systemctl restart haproxy
                """
            );
        await WaitForSynchronousStandbyAsync();
        await WaitForCommitAsync();
    }

    private Task WaitForSynchronousStandbyAsync() =>
        Deployment["db1"].WaitUntilAsync("sleep 1; haagentctl list | grep 'Sync Standby'");

    private async Task FollowPageAsync()
    {
        // The example has other names and addresses for its database hosts than the manual.
        var page = new DeploymentPage(
            "docs/configure/move-to-tls.md",
            ("10.0.0.1 node1", "10.0.0.11 node1"),
            ("10.0.0.2 node2", "10.0.0.12 node2"),
            ("10.0.0.3 node3", "10.0.0.13 node3"),
            ("node1", "db1"),
            ("node2", "db2"),
            ("node3", "db3")
        );
        await Deployment.RunOnWorkstationAsync(page.GetSteps(page.Headings[0]).Single().Script);
        foreach (var host in Deployment.Hosts)
        {
            await Deployment.RunOnWorkstationAsync($"cp -r {host.Name}/ssl {host.GetPath("/etc")}");
        }

        foreach (var heading in page.Headings.Skip(1))
        {
            await Deployment.RunSectionAsync(heading, page: page);

            // The application keeps its session, so check that a new one can write too.
            await Deployment["proxy1"].RunAsync($"{Psql} -h 10.0.0.21 -p 5000 -c 'SELECT txid_current()'");
        }
    }

    private async Task AssertEveryConnectionNeedsTlsAsync()
    {
        var leader = await WaitUntilHealthyAsync();
        foreach (var host in Servers)
        {
            await host.WaitUntilAsync($"{Psql} 'host={host.Address} sslmode=disable' 2>&1 | grep 'no encryption'");
            await host.RunAsync(
                $"""
                cd /etc/ssl/demo
                for port in 2379 2380 8008; do
                  openssl s_client -connect {host.Address}:$port -cert host.crt -key host.key \
                    -CAfile ca.crt -verify_return_error </dev/null
                done
                ! etcdctl --endpoints http://{host.Address}:2379,http://127.0.0.1:2379 --command-timeout 2s member list
                """
            );
        }

        foreach (var standby in Servers.Where(host => host != leader))
        {
            Assert.Contains(
                "sslmode=verify-full",
                await standby.QueryAsync("SELECT conninfo FROM pg_stat_wal_receiver")
            );
        }

        Assert.DoesNotContain("http:", await leader.RunAsync(". /etc/ssl/demo/etcdctl.env; etcdctl member list"));
        await leader.RunAsync(
            $"""
            export PGHOSTADDR=10.0.0.21 PGSSLMODE=verify-full PGSSLROOTCERT=/etc/ssl/demo/ca.crt
            {Psql} -h demo.example.org -p 5000 -c 'SELECT txid_current()'
            """
        );
    }
}
