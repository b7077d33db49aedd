using HaAgent.EndToEnd.Tests.Examples;

namespace HaAgent.EndToEnd.Tests.Ansible;

public sealed class MigrationPlaybookTests : IAsyncDisposable
{
    private const string DescribeServers =
        "for n in 1 2; do ssh 10.0.0.$n head -1 /var/lib/postgresql/data/postmaster.pid; done";

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task MigratesAndReturns_WithoutRestartOrFailedWrite()
    {
        await _site.StartAsync(AnsibleSite.Debian13, hostCount: 2);
        await _site.Controller.RunAsync(
            "printf 'ETCD_%s_CLIENT_URLS=http://10.0.0.250:2379\n' LISTEN ADVERTISE >/etc/default/etcd"
        );
        await AnsibleSite.InstallAsync(_site.Controller, "-o Dpkg::Options::=--force-confold etcd-server");
        await Task.WhenAll(StartPatroniAsync(_site["node1"]), StartPatroniAsync(_site["node2"]));
        await _site["node1"].WaitUntilAsync("patronictl -c /etc/patroni/config.yml list | grep 'Sync Standby'");
        const string Connection = "host=10.0.0.1,10.0.0.2 user=postgres target_session_attrs=read-write";
        var clients = new PsqlClients(_site.Controller, Connection, "secret");
        await clients.StartAsync();
        var servers = await _site.Controller.RunAsync(DescribeServers);
        await _site.WriteInventoryAsync([1, 2]);

        const string DropIn = "/etc/systemd/system/haagent.service.d/fail.conf";
        await _site["node2"].RunAsync($"printf '[Service]\nExecStartPre=false\n' | install -Dm644 /dev/stdin {DropIn}");
        Assert.Contains(
            "did not take over",
            await _site.RunFailingAsync("migrate_from_patroni"),
            StringComparison.Ordinal
        );
        await _site["node2"].RunAsync("systemctl is-active patroni");
        await _site["node2"].RunAsync("patronictl -c /etc/patroni/config.yml list >~/list; ! grep Maintenance ~/list");
        await _site["node2"].RunAsync($"rm {DropIn}; systemctl daemon-reload");

        await _site.InterruptAsync("migrate_from_patroni", "Wait until the new agent manages the member");
        await _site.RunAsync("migrate_from_patroni");
        await AssertAgentsAsync("haagent", "patroni");
        await _site.AssertUnchangedAsync("migrate_from_patroni");
        await _site.RunAsync("return_to_patroni");
        await AssertAgentsAsync("patroni", "haagent");

        await clients.AssertNoFailuresAsync();
        Assert.Equal(servers, await _site.Controller.RunAsync(DescribeServers));
    }

    private static async Task StartPatroniAsync(DeploymentHost host)
    {
        await AnsibleSite.InstallAsync(host, "postgresql patroni python3-etcd");
        await host.RunAsync(
            $$"""
            pg_dropcluster --stop 17 main
            echo PATRONI_NAME=member-{{host.Name}} >/etc/patroni_env.conf
            cat >/etc/patroni/config.yml <<EOF
            scope: old
            etcd3: {host: "10.0.0.250:2379"}
            restapi: {listen: "{{host.Address}}:8008", connect_address: "{{host.Address}}:8008"}
            bootstrap:
              dcs: {synchronous_mode: true, loop_wait: 2}
            postgresql:
              listen: {{host.Address}}:5432
              connect_address: {{host.Address}}:5432
              data_dir: /var/lib/postgresql/data
              bin_dir: /usr/lib/postgresql/17/bin
              pg_hba: ["host all,replication all samenet scram-sha-256"]
              authentication:
                superuser: {username: postgres, password: secret}
                replication: {username: replicator, password: secret}
            EOF
            systemctl enable --now patroni
            """
        );
    }

    private async Task AssertAgentsAsync(string running, string stopped)
    {
        foreach (var host in new[] { _site["node1"], _site["node2"] })
        {
            var states = await host.RunAsync(
                $"for c in active enabled; do systemctl is-$c {running} {stopped}; done | xargs"
            );
            Assert.Equal("active inactive enabled disabled", states);
            Assert.DoesNotContain("Maintenance mode", await host.RunAsync("haagentctl list"), StringComparison.Ordinal);
        }
    }
}
