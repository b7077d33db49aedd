using System.Text.RegularExpressions;
using HaAgent.EndToEnd.Tests.Support;

namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>
/// Takes the cluster of docs/start/tutorial.md through its first month while clients write. The tests share one
/// deployment and run in order, so begin with the first one that has failed.
/// </summary>
[TestMethodOrderer(typeof(SourceOrder))]
public sealed class AnsibleFirstMonthTests(TutorialDeployment deployment)
    : IClassFixture<TutorialDeployment>,
        IAsyncLifetime
{
    private const string ListServedCertificates = """
        for target in 2379 2380 8008 8080 '5432 -starttls postgres' '6432 -starttls postgres'; do
          openssl s_client -connect 10.0.0.2:$target </dev/null | openssl x509 -noout -serial
        done
        """;

    private AnsibleSite Site => deployment.Site;

    public async ValueTask InitializeAsync()
    {
        await deployment.EnsureDeployedAsync();

        // A test that has failed may have left a temporary inventory behind.
        await Site.WriteInventoryAsync(deployment.Inventory);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact(Explicit = true)]
    public async Task PrintsHealthAndNextSteps()
    {
        const string Healthy = "OK: no problem was found";
        var summary = deployment.Summary;
        Assert.Contains(Healthy, summary, StringComparison.Ordinal);

        var closingOutput = summary[summary.IndexOf(Healthy, StringComparison.Ordinal)..];
        Assert.Contains("/etc/haagent/passwords/operator", closingOutput, StringComparison.Ordinal);
        Assert.DoesNotContain("sysctl", closingOutput, StringComparison.Ordinal);
        var document = Regex.Match(closingOutput, @"/usr/share/doc/\S+");
        Assert.True(document.Success, closingOutput);
        await Site["node1"].RunAsync($"test -s {document.Value}");
    }

    [Fact(Explicit = true)]
    public Task ChangesNothing_WhenDeployedAgain() => Site.AssertUnchangedAsync("deploy");

    [Fact(Explicit = true)]
    public Task LimitsAccess() =>
        Site["node1"]
            .RunAsync(
                """
                for service in etcd haproxy pgbouncer; do
                  grep 'NoNewPrivs:.1' /proc/$(systemctl show --property MainPID --value $service)/status
                done
                grep 'timeout server 24d' /etc/haproxy/haproxy.cfg
                pem=/etc/haagent/tls/member.pem
                /usr/local/sbin/haagent-etcdctl --cert $pem --key $pem get /service/demo/leader | grep node
                /usr/local/sbin/haagent-etcdctl --cert $pem --key $pem put /service/demo2/x y 2>&1 | grep denied
                export PGHOST=10.0.0.2 PGUSER=app PGPASSWORD=$(cat /etc/haagent/passwords/app)
                psql 'port=5432 sslmode=disable' 2>&1 | grep 'no encryption'
                psql 'port=6432 sslmode=disable' 2>&1 | grep 'SSL required'
                PGPASSWORD=wrong psql 'port=6432' 2>&1 | grep 'authentication failed'
                psql 'port=6432 user=pgbouncer_auth dbname=app' 2>&1 | grep FATAL
                psql 'port=5001 dbname=app_ro' -Atc 'SELECT pg_is_in_recovery()' | grep -x t
                """
            );

    /// <summary>Even on the pooled route, the dump's search_path must not reach other clients.</summary>
    [Fact(Explicit = true)]
    public async Task LoadsDumpOnEachRoute()
    {
        var clients = await deployment.GetClientsAsync();
        var pooled = DriverClients.FindString(deployment.Summary, "Pooled");
        var direct = DriverClients.FindString(deployment.Summary, "Writes");
        await Site.Controller.RunAsync(
            $"""
            cd
            export PGPASSFILE=demo.pgpass
            psql '{direct}' -c 'CREATE TABLE orders AS SELECT 1 AS id'
            pg_dump '{direct}' --table orders --clean | grep -v transaction_timeout >dump.sql
            for route in '{direct}' '{pooled}'; do
              psql "$route" -v ON_ERROR_STOP=1 -f dump.sql
              for attempt in $(seq 9); do psql '{pooled}' -c 'TABLE orders'; done
            done
            psql '{direct}' -At -c 'SET work_mem = 1234' -c 'SHOW work_mem' | grep 1234kB
            """
        );
        await Site["node1"]
            .RunAsync(
                "PGPASSWORD=$(cat /etc/haagent/passwords/app) pgbench --initialize --scale 15 --init-steps dtGvp -h 10.0.0.1 -p 5000 -U app app"
            );
        await clients.AssertNoFailuresAsync("load a dump");
    }

    [Fact(Explicit = true)]
    public async Task ChangesAndRestoresParameters()
    {
        var clients = await deployment.GetClientsAsync();
        const string Defaults = "{max_connections: 300, shared_buffers: 128MB, max_wal_size: 1GB, work_mem: 4MB}";
        const string Query = "SELECT current_setting('max_connections'), current_setting('shared_buffers')";
        var tuned = await clients.QueryAsync(Query);
        Assert.DoesNotContain("128MB", tuned, StringComparison.Ordinal);

        await Site.WriteInventoryAsync($"{deployment.Inventory}\n    haagent_parameters: {Defaults}");
        Assert.Matches("changed=[1-9]", await Site.RunAsync("deploy --check"));
        Assert.Equal(tuned, await clients.QueryAsync(Query));
        await Site.RunAsync("deploy");
        Assert.Equal("300|128MB", await clients.QueryAsync(Query));

        await Site.WriteInventoryAsync(deployment.Inventory);
        await Site.RunAsync("deploy");
        Assert.Equal(tuned, await clients.QueryAsync(Query));
        await clients.AssertNoFailuresAsync("change parameters, and undo that");
    }

    [Fact(Explicit = true)]
    public async Task RenewsCertificatesAndRejectsOldOnes()
    {
        var clients = await deployment.GetClientsAsync();
        var before = await Site.Controller.RunAsync(ListServedCertificates);
        await StealCredentialsAsync("node1", "node2");
        await Site.RunAsync("renew_certificates");
        var after = await Site.Controller.RunAsync(ListServedCertificates);
        Assert.Empty(before.Split('\n').Intersect(after.Split('\n')));
        await AssertStolenCertificatesAreRejectedAsync("node2");
        await clients.AssertNoFailuresAsync("renew the certificates");
    }

    [Fact(Explicit = true)]
    public async Task UpgradesAgentWithoutRestartingPostgres()
    {
        var clients = await deployment.GetClientsAsync();
        var leader = await Site.GetLeaderAsync("node1");
        var started = await leader.QueryAsync("SELECT pg_postmaster_start_time()");
        await Site.UpgradeAgentsAsync();
        await leader.RunAsync("dpkg-query --show haagent | grep -w 999");
        Assert.Equal(started, await leader.QueryAsync("SELECT pg_postmaster_start_time()"));
        await clients.AssertNoFailuresAsync("upgrade the agent");
    }

    [Fact(Explicit = true)]
    public async Task LogsNoSecret()
    {
        var secrets = await Site["node1"].RunAsync("cat /etc/haagent/passwords/*");
        var logs = await Site.Controller.RunAsync(
            "cat ~/all.log ~/user.log; for n in 1 2 3; do ssh 10.0.0.$n 'journalctl --all; cat /var/log/p*/*.log'; done"
        );
        Assert.All([.. secrets.Split('\n'), "PRIVATE KEY", "SCRAM-SHA-256$"], secret =>
            Assert.DoesNotContain(secret, logs, StringComparison.Ordinal)
        );
    }

    [Fact(Explicit = true)]
    public async Task KeepsRows_WhenAllHostsLosePower()
    {
        var clients = await deployment.GetClientsAsync();
        string[] members = ["node1", "node2", "node3"];
        await Task.WhenAll(members.Select(name => Site[name].SwitchOffAsync()));
        await Task.WhenAll(members.Select(name => Site[name].SwitchOnAsync()));
        await clients.AssertNoLossAsync("cut the power of all hosts");
        await Site["node1"].WaitUntilAsync("test $(haagentctl list -f tsv | cut -f5 | grep -cx streaming) = 2");
    }

    /// <summary>The copy's host cannot write to the repository, so any attempt would be a finding.</summary>
    [Fact(Explicit = true)]
    public async Task RestoresCopyFromReadOnlyRepository()
    {
        var clients = await deployment.GetClientsAsync();
        var rows = await clients.QueryAsync("SELECT count(*) FROM writes");
        await Site["node1"].RunAsync("haagentctl backup create --force");
        await Site["node5"].RunAsync("mount -o remount,bind,ro /mnt/backup");
        const string Deploy = "deploy -e haagent_cluster=drill";
        string[] variables =
        [
            "haagent_copy_from: {cluster: demo, path: /mnt/backup}",
            TutorialDeployment.FurtherVariables.Trim(),
        ];
        await Site.WriteInventoryAsync([5], [.. variables, "haagent_backup: {path: /mnt/backup/drill}"]);
        await Site.AssertRefusedAsync(Deploy, "would write to the repository");

        await Site.WriteInventoryAsync([5], variables);
        await Site.RunAsync(Deploy);
        Assert.Equal("t", await Site["node5"].QueryAsync($"SELECT count(*) >= {rows} FROM writes"));
        await Site["node5"]
            .RunAsync(
                """
                readlink /var/lib/postgresql/drill/data/pg_wal | grep -x /srv/wal/pg_wal
                haagentctl doctor --skip archive_off --skip single_member --skip no_sync_standby --skip dcs_no_redundancy
                """
            );
        await Site["node5"].SwitchOffAsync();
        await Site.WriteInventoryAsync(deployment.Inventory);
        await clients.AssertNoFailuresAsync("restore a copy");
    }

    [Fact(Explicit = true)]
    public async Task UpgradesMajorVersion()
    {
        var clients = await deployment.GetClientsAsync();
        deployment.Inventory = deployment.Inventory.Replace("version: 15", "version: 17");
        await Site.WriteInventoryAsync(deployment.Inventory);
        await Site.RunAsync("deploy");
        await Site["node1"].RunAsync("haagentctl upgrade --to 17 --force", TimeSpan.FromMinutes(10));
        Assert.StartsWith("17.", await clients.QueryAsync("SHOW server_version"), StringComparison.Ordinal);
        await clients.AssertNoFailuresAsync("upgrade the major version");
    }

    [Fact(Explicit = true)]
    public async Task ReplacesLostLeaderAndRevokesItsCredentials()
    {
        var clients = await deployment.GetClientsAsync();
        var lost = await Site.GetLeaderAsync("node1");
        var survivor = lost.Name == "node1" ? "node2" : "node1";
        await StealCredentialsAsync(lost.Name, survivor);
        await lost.SwitchOffAsync();
        await clients.AssertNoLossAsync("lose the leader's host");
        await AssertReportsLostHostAsync(lost.Name);

        deployment.Inventory = deployment.Inventory.Replace("  vars:", "    node4: {ansible_host: 10.0.0.4}\n  vars:");
        await Site.WriteInventoryAsync(deployment.Inventory);
        var output = await Site.RunAsUserAsync(
            $"{TutorialDeployment.Playbook}remove_member -e haagent_remove={lost.Name}"
        );
        Assert.DoesNotMatch("fatal|failed on", output);
        await AssertStolenCertificatesAreRejectedAsync(survivor);
        await Site[survivor]
            .RunAsync(
                """
                cd ~/stolen/passwords
                for user in postgres replicator rewinder; do
                  PGSSLCERT=../tls/member.pem PGSSLKEY=../tls/member.pem PGPASSWORD=$(cat $user) \
                    psql -h 10.0.0.4 postgres $user 2>&1 | grep 'authentication failed'
                done
                pem=~/stolen/tls/pgbouncer.pem
                psql "host=10.0.0.4 port=5002 user=pgbouncer_auth dbname=app sslcert=$pem sslkey=$pem" 2>&1 |
                  grep 'certificate authentication failed'
                PATRONI_CTL_USERNAME=operator PATRONI_CTL_PASSWORD=$(cat operator) haagentctl reload --force 2>&1 | grep 401
                haagentctl show-config | grep 'verify: .*SUN'
                haagentctl backup verify --force
                """
            );
        deployment.Inventory = string.Join(
            '\n',
            deployment.Inventory.Split('\n').Where(line => !line.Contains(lost.Name))
        );
        await Site.WriteInventoryAsync(deployment.Inventory);
        await clients.AssertNoFailuresAsync("replace that host");
    }

    [Fact(Explicit = true)]
    public async Task RemovesClusterAndDeletesDataOnlyOnRequest()
    {
        Assert.SkipUnless(
            deployment.Inventory.Contains("node4", StringComparison.Ordinal),
            "This test inspects the host that has replaced the leader."
        );
        var clients = await deployment.GetClientsAsync();
        await clients.StopAsync();
        await Site.AssertRefusedAsync("remove_cluster -e haagent_remove_cluster=other", "must be demo");
        await Site.RunAsUserAsync($"{TutorialDeployment.Playbook}remove_cluster -e haagent_remove_cluster=demo");
        await Site["node4"]
            .RunAsync(
                """
                test -e /var/lib/postgresql/demo/data/PG_VERSION
                test -z "$(pgrep -x 'postgres|etcd|haagent|haproxy|pgbouncer')"
                test -z "$(grep -rlE 'PRIVATE KEY|SCRAM-|"passwords"' /etc/{haagent,pgbouncer} /var/lib/haagent-ansible)"
                """
            );
        await Site.Controller.RunAsync("test ! -e ~/demo-ca.key -a ! -e ~/demo.pgpass");

        await Site.RunAsync("remove_cluster -e haagent_remove_cluster=demo -e haagent_delete_data=demo");
        await Site["node4"]
            .RunAsync(
                """test -z "$(find /var/lib/postgresql/demo /srv/wal -mindepth 1)"; ls /mnt/backup/backup/demo"""
            );
    }

    /// <summary>Copies one host's credentials to /root/stolen on another, and checks that they work.</summary>
    private async Task StealCredentialsAsync(string victim, string thief)
    {
        await Site.Controller.RunAsync(
            $"""
            ssh {Site[victim].Address} 'tar -C /etc/haagent -c tls passwords' |
              ssh {Site[thief].Address} 'mkdir -p stolen; tar -C stolen -x --no-same-owner'
            """
        );
        await Site[victim].RunAsync("cd /var/lib/haagent-ansible; ! grep -r 'PRIVATE KEY' .");
        await Site[thief].RunAsync(UseStolenCertificate("etcd-root") + "; " + UseStolenCertificate("member"));
    }

    private Task<string> AssertStolenCertificatesAreRejectedAsync(string thief) =>
        Site[thief].RunAsync($"! {UseStolenCertificate("etcd-root")} && ! {UseStolenCertificate("member")}");

    private static string UseStolenCertificate(string name) =>
        $"/usr/local/sbin/haagent-etcdctl --cert ~/stolen/tls/{name}.pem --key ~/stolen/tls/{name}.pem get /service/demo/leader";

    private async Task AssertReportsLostHostAsync(string lost)
    {
        var host = Site[lost == "node1" ? "node2" : "node1"];
        await host.WaitUntilAsync(
            $"(haagentctl doctor || true) >~/report; grep '^WARNING: host_down .{lost}' ~/report && grep 'can write  yes .* login succeeded at 4 of 6' ~/report"
        );
        await host.WaitUntilAsync("(haagentctl doctor -f json || true) | grep 'systemctl start etcd'");
    }
}
