using HaAgent.EndToEnd.Tests.Ansible;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>Cuts the power of each kind of host, and prints the write gap of clients that use no proxy.</summary>
public sealed class HostLossTests : IAsyncDisposable
{
    private const string PatroniCtl = "patronictl -c /etc/patroni/config.yml";

    private readonly SetupSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task LosesNoRow_WithTheDefaultsOfInit()
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 3);
        await _site.CreateClusterAsync(3);
        await LoseEachHostAsync(await _site.StartClientsAsync(), "haagentctl");
    }

    /// <summary>
    /// For comparison. Patroni gets synchronous replication too, and its default or its shortest timing.
    /// </summary>
    [Theory(Explicit = true)]
    [InlineData(30, 10, 10)]
    [InlineData(20, 2, 4)]
    public async Task LosesNoRow_WithPatroni(int ttl, int loopWait, int retryTimeout)
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 3, packages: "postgresql etcd-server patroni python3-etcd");
        foreach (var host in _site.Servers)
        {
            await host.RunAsync(
                $$"""
                pg_dropcluster --stop 17 main
                printf '%s\n' >/etc/default/etcd ETCD_DATA_DIR=/var/lib/etcd/demo ETCD_ELECTION_TIMEOUT=500 \
                  ETCD_{LISTEN,ADVERTISE}_CLIENT_URLS=http://{{host.Address}}:2379 \
                  ETCD_{LISTEN,INITIAL_ADVERTISE}_PEER_URLS=http://{{host.Address}}:2380 \
                  ETCD_INITIAL_CLUSTER=node1=http://10.0.0.1:2380,node2=http://10.0.0.2:2380,node3=http://10.0.0.3:2380
                cat >/etc/patroni/config.yml <<EOF
                scope: demo
                name: {{host.Name}}
                etcd3: {hosts: '10.0.0.1:2379,10.0.0.2:2379,10.0.0.3:2379'}
                restapi: {listen: '{{host.Address}}:8008', connect_address: '{{host.Address}}:8008'}
                bootstrap:
                  initdb: [data-checksums]
                  dcs: {ttl: {{ttl}}, loop_wait: {{loopWait}}, retry_timeout: {{retryTimeout}},
                        synchronous_mode: true, postgresql: {use_pg_rewind: true} }
                postgresql:
                  listen: '*:5432'
                  connect_address: {{host.Address}}:5432
                  data_dir: /var/lib/postgresql/demo
                  bin_dir: /usr/lib/postgresql/17/bin
                  basebackup: {checkpoint: fast}
                  pg_hba: [local all all peer, 'host all,replication all all scram-sha-256']
                  authentication:
                    superuser: {username: postgres, password: one}
                    replication: {username: replicator, password: two}
                EOF
                systemctl restart --no-block etcd patroni
                """
            );
        }

        var leader = await _site.FindAsync("Leader", ctl: PatroniCtl);
        await leader.RunAsync(
            "runuser -u postgres -- psql -c \"CREATE ROLE app LOGIN PASSWORD 'three'\" -c 'CREATE DATABASE app OWNER app'"
        );
        SetupSite.Print($"{await leader.RunAsync("patroni --version")}, ttl {ttl}");
        await LoseEachHostAsync(await _site.StartClientsAsync("three"), PatroniCtl);
    }

    private async Task LoseEachHostAsync(PsqlClients clients, string ctl)
    {
        foreach (var role in (string[])["Leader", "Sync Standby", "Replica", "Leader", "Leader"])
        {
            var host = await _site.FindAsync(role, ctl: ctl);
            await host.SwitchOffAsync();
            await clients.AssertNoLossAsync($"lose {host.Name}, the {role}");

            // Wait until the cluster has noticed the loss, so that the return is seen as one.
            await _site
                .Servers.First(other => other.IsOn)
                .WaitUntilAsync($"{ctl} list >~/list; ! grep {host.Name} ~/list");
            await host.SwitchOnAsync();
            await _site.FindAsync("Leader", ctl: ctl);
            await clients.AssertNoLossAsync($"return {host.Name}");
        }
    }
}
