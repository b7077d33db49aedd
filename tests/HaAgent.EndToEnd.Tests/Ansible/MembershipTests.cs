namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Runs on Debian 12, which has older versions of Ansible, etcd and PgBouncer.</summary>
public sealed class MembershipTests : IAsyncDisposable
{
    private const string CreateIntermediateCa = """
        cd
        new='openssl req -x509 -newkey rsa:2048 -nodes -days 3650'
        $new -subj /CN=root-ca -keyout root.key -out root.crt
        $new -subj /CN=cluster-ca -keyout ca.key -out ca.crt -CA root.crt -CAkey root.key
        cat root.crt >>ca.crt
        """;

    private static readonly string[] Variables =
    [
        "haagent_pgbouncer: true",
        "haagent_backup: {path: /mnt/backup}",
        "haagent_ca_certificate: ca.crt",
        "haagent_ca_key: /root/ca.key",
    ];

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task CompletesInterruptedRuns_AndReplacesTheLeadersHost()
    {
        await _site.StartAsync(AnsibleSite.Debian12, hostCount: 4);
        await _site.Controller.RunAsync(CreateIntermediateCa);
        await AssertRefusesBadInputAsync();

        await _site.WriteInventoryAsync([1, 2, 3], Variables);
        await _site.InterruptAsync("deploy", "Start etcd");
        await _site.InterruptAsync("deploy", "Reload the agent");
        await _site.RunAsync("deploy");
        await _site["node1"].RunAsync("(haagentctl doctor || true) | grep 'can be restored .* restored on'");
        await _site.AssertRefusedAsync(
            "deploy -e haagent_cluster=other -e haagent_ca_certificate= -e haagent_ca_key=",
            "was set up with 'demo'",
            "change of the CA would break"
        );

        const string Connection = "host=10.0.0.2 port=6432 user=app sslmode=verify-full sslrootcert=/root/root.crt";
        var password = await _site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        var clients = new PsqlClients(_site.Controller, Connection, password);
        await clients.StartAsync();
        await _site.AssertRefusedAsync("remove_member -e haagent_remove=node1", "etcd would have two members");
        await _site.WriteInventoryAsync([4, 1, 2, 3], Variables);
        await _site.RunAsync("deploy");
        await _site.WriteInventoryAsync([4, 2, 3], Variables);
        await _site.AssertRefusedAsync("deploy", "node1 is a member of the cluster, but not in the inventory");

        await _site.WriteInventoryAsync([4, 1, 2, 3], Variables);
        await _site.Controller.RunAsync("scp -3 10.0.0.1:/etc/haagent/tls/etcd-root.pem 10.0.0.2:stolen.pem");
        await _site.RunAsync("remove_member -e haagent_remove=node1");
        await _site["node2"]
            .RunAsync("! /usr/local/sbin/haagent-etcdctl --cert /root/stolen.pem --key /root/stolen.pem get /");
        await clients.AssertNoFailuresAsync();
        await _site["node1"].RunAsync("test -e /var/lib/postgresql/demo/data/PG_VERSION; ! pgrep -x 'postgres|etcd'");
        var etcd = await _site["node4"]
            .RunAsync("/usr/local/sbin/haagent-etcdctl member list | cut -d, -f3 | sort | xargs");
        Assert.Equal("node2 node3 node4", etcd);
        await _site["node4"].RunAsync("haagentctl doctor; haagentctl rollout --dry-run");
        await _site.WriteInventoryAsync([4, 2, 3], Variables);
        await _site.AssertUnchangedAsync("deploy");

        await _site.WriteInventoryAsync([4, 2, 3], Variables[1..]);
        await _site.AssertRefusedAsync("deploy", "haagent_pgbouncer is in use on this host");
        await _site.WriteInventoryAsync([4, 2, 3], [.. Variables, "haagent_pgbouncer_settings: {pool_mod: session}"]);
        await _site.AssertRefusedAsync("deploy", "unknown parameter: pgbouncer/pool_mod");

        // The addresses of etcd have changed since the agents started.
        await _site.UpgradeAgentsAsync();
        var leader = await _site.GetLeaderAsync("node2");
        Assert.Equal("2", await leader.QueryAsync("SELECT count(*) FROM pg_replication_slots"));
        await _site["node4"].RunAsync("runuser -u postgres -- pgbackrest info | grep 'status: ok'");
    }

    private async Task AssertRefusesBadInputAsync()
    {
        await _site.WriteInventoryAsync([1, 2, 9]);
        await _site.AssertRefusedAsync("deploy", "UNREACHABLE");
        await _site.WriteInventoryAsync([1, 2, 3], "haagent_backup: {path: /srv}");
        await _site.AssertRefusedAsync("deploy", "not a directory that all members share");
        await _site.WriteInventoryAsync([1, 2, 3], Variables);
        await _site.Controller.RunAsync("touch /mnt/backup/other");
        await _site.AssertRefusedAsync("deploy", "Give an empty directory");
        await _site.Controller.RunAsync("rm /mnt/backup/other");

        await _site.WriteInventoryAsync([1, 2, 3], "haagent_pgbouncr: true");
        await _site.AssertRefusedAsync("deploy", "variables are unknown: haagent_pgbouncr");
        await _site.WriteInventoryAsync([1, 2], "haagent_watchdog: true", "haagent_wal_dir: /mnt/backup");
        await _site["node2"]
            .RunAsync(
                """
                install -D /dev/null /var/lib/postgresql/15/main/PG_VERSION
                systemd-run --unit other python3 -m http.server 8008
                """
            );
        await _site["node2"].WaitUntilAsync("ss -ltn | grep :8008");
        await _site.AssertRefusedAsync(
            "deploy",
            "etcd would have two members",
            "/var/lib/postgresql/15/main holds data",
            "Port 8008 is in use",
            "haagent_wal_dir is a mount point",
            "neither /dev/watchdog"
        );
        await _site["node2"].RunAsync("rm -r /var/lib/postgresql; systemctl stop other");
    }
}
