using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Ansible;

public sealed class ExistingDcsTests : IAsyncDisposable
{
    private const string Dcs = "haagent_dcs: {consul: {host: '10.0.0.250:8500'}}";
    private const string PgHba = "/var/lib/postgresql/demo/data/pg_hba.conf";
    private const string FloatingIp = "haagent_floating_ip: 10.0.0.100";
    private const string TrustedSubnet = "haagent_pg_hba: [hostssl all all 10.0.0.0/24 trust]";
    private const string ProxyLogins = "haagent_proxy_logins: [{database: app, user: app}]";

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task RefusesForeignKeys_AndChangesAClusterOnConsul()
    {
        await _site.StartAsync(AnsibleSite.Debian12, hostCount: 2);
        File.Copy(InstalledPrograms.Consul, _site.Controller.GetPath("/usr/bin/consul"));
        await _site.Controller.RunAsync("systemd-run consul agent -dev -client 0.0.0.0 -hcl disable_update_check=true");
        await _site.Controller.WaitUntilAsync("consul kv put service/demo/initialize 4711");
        await _site.WriteInventoryAsync([1, 2], Dcs, "haagent_parameters: {work_mem: 9MB}", "haagent_site: east");
        await _site.AssertRefusedAsync("deploy", "the cluster demo is '4711'");
        await _site.Controller.RunAsync("consul kv delete service/demo/initialize");
        await _site.RunAsync("deploy");
        await _site["node1"].RunAsync("haagentctl list --site east | grep node2");

        await _site.WriteInventoryAsync([1, 2], Dcs, "haagent_parameters: {shared_preload_libraries: missing}");
        Assert.Contains("The rollout has failed", await _site.RunFailingAsync("deploy"), StringComparison.Ordinal);
        var configuration = await _site["node1"].RunAsync("haagentctl show-config");
        Assert.DoesNotContain("missing", configuration, StringComparison.Ordinal);
        await _site.WriteInventoryAsync([1, 2], Dcs, "haagent_pg_hba: [hostssl all all all misspelled]");
        await _site.RunFailingAsync("deploy");
        await _site["node2"].WaitUntilAsync($"test -s {PgHba}; ! grep misspelled {PgHba}");

        await _site["node1"]
            .RunAsync("haagentctl edit-config --force -p lock_timeout=7s -s loop_wait=2; haagentctl pause --wait");
        await _site.WriteInventoryAsync([1, 2], Dcs, "haagent_parameters: {work_mem: 1234kB}");
        await _site.RunAsync("deploy");
        Assert.Equal("1234kB", await _site["node2"].QueryAsync("SHOW work_mem"));
        await _site["node1"].RunAsync("haagentctl resume --wait");

        await _site.WriteInventoryAsync([1, 2], Dcs, FloatingIp);
        await _site.InterruptAsync("deploy", "Enable the agent");
        await _site.RunAsync("deploy");
        var leader = await _site.GetLeaderAsync("node1");
        Assert.True(await leader.HasAddressAsync("10.0.0.100"));

        // The deleted parameter returns to the value that is derived from the host. The operator's parameter stays.
        var tuning = await leader.RunAsync("runuser -u postgres -- haagent --show-tuning /etc/haagent/haagent.yml");
        Assert.Contains($"work_mem = '{await leader.QueryAsync("SHOW work_mem")}'", tuning.Split('\n'));
        Assert.Equal("7s", await leader.QueryAsync("SHOW lock_timeout"));

        await _site["node2"].RunAsync("haagentctl drain node2 --drain-time 0 --force; systemctl stop haagent");
        await _site.AssertRefusedAsync("deploy", "This member is drained and stopped");
        await _site.RunAsync("remove_member -e haagent_remove=node2 -e haagent_delete_data=node2");
        await _site["node2"].RunAsync("test ! -e /var/lib/postgresql/demo/data");
    }

    [Fact(Explicit = true)]
    public async Task DeploysAClusterOnZooKeeper()
    {
        await _site.StartAsync(AnsibleSite.Debian12, hostCount: 2);
        await AnsibleSite.InstallAsync(_site.Controller, "zookeeperd");
        await _site.Controller.RunAsync("systemctl start zookeeper");
        await _site.Controller.WaitUntilAsync(": </dev/tcp/127.0.0.1/2181");
        const string ZooKeeper = "haagent_dcs: {zookeeper: {hosts: ['10.0.0.250:2181']}}";
        string[] variables = [ZooKeeper, "haagent_pgbouncer: true", "haagent_haproxy: true"];
        await AssertRefusesUnsafeLoginsAsync(variables);
        await _site.WriteInventoryAsync([1, 2], [.. variables, TrustedSubnet, ProxyLogins]);

        await _site.RunAsync("deploy");

        await AssertProxiesIgnoreTrustedSubnetAsync();
        await _site["node1"].WaitUntilAsync("haagentctl list | grep streaming");
        await _site.AssertUnchangedAsync("deploy");
        Assert.Contains("has up to 60 connections", await _site.ReadConnectionsAsync(), StringComparison.Ordinal);
        await AssertRevokesPooledLoginAsync(variables);

        var output = await _site.RunAsync("remove_cluster -e haagent_remove_cluster=demo -e haagent_delete_data=demo");
        Assert.Contains("No host has a data directory", output, StringComparison.Ordinal);
        await _site["node1"].RunAsync("test -z \"$(ls -A /var/lib/postgresql/demo)\"");

        // This run would be refused if the keys of the old cluster were still in ZooKeeper.
        await _site.RunAsync("deploy");
        await AssertProxiesStayClosedUntilStoppedAsync(ZooKeeper);
    }

    private async Task AssertRefusesUnsafeLoginsAsync(string[] variables)
    {
        await _site.WriteInventoryAsync([1, 2], [.. variables, TrustedSubnet]);
        await _site.AssertRefusedAsync("deploy", "Also set haagent_proxy_logins");

        await _site.WriteInventoryAsync([1, 2], [.. variables, TrustedSubnet, "haagent_proxy_logins:"]);
        await _site.AssertRefusedAsync("deploy", "a list of rules, such as");

        const string TrustedProxies = "haagent_proxy_logins: [{database: app, user: app, method: trust}]";
        await _site.WriteInventoryAsync([1, 2], [.. variables, TrustedProxies]);
        await _site.AssertRefusedAsync("deploy", "Also set haagent_pg_hba", "would admit everyone who reaches a proxy");
    }

    /// <summary>The subnet contains the members, from whose addresses the proxies connect.</summary>
    private async Task AssertProxiesIgnoreTrustedSubnetAsync()
    {
        var password = await _site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        await _site.Controller.RunAsync(
            $"""
            export PGHOST=10.0.0.1 PGUSER=app
            psql --no-password 'port=5432 dbname=postgres' -c ''
            for port in 5000 5002; do
              psql --no-password "port=$port dbname=app" -c '' 2>&1 | grep 'no password supplied'
              psql "port=$port dbname=app password={password}" -c 'SELECT 1'
            done
            psql 'port=5002 dbname=postgres password={password}' -c '' 2>&1 | grep 'pg_hba.conf rejects'
            """
        );
    }

    /// <summary>The pool still has a server connection of that user.</summary>
    private async Task AssertRevokesPooledLoginAsync(string[] variables)
    {
        const string LogIn =
            "PGPASSWORD=$(cat /etc/haagent/passwords/app) psql -h 10.0.0.1 -p 6432 -U app -c 'SELECT 1'";
        await _site["node1"].RunAsync(LogIn);
        await _site.WriteInventoryAsync([1, 2], [.. variables, TrustedSubnet, "haagent_proxy_logins: []"]);

        await _site.RunAsync("deploy");

        await _site["node1"].RunAsync($"! {LogIn.Replace("psql", "timeout 10 psql")}");
    }

    /// <summary>The run ends when the agents have loaded their rules for a cluster without proxies.</summary>
    private async Task AssertProxiesStayClosedUntilStoppedAsync(string dcs)
    {
        await _site.WriteInventoryAsync(
            [1, 2],
            dcs,
            TrustedSubnet,
            "haagent_pgbouncer: false",
            "haagent_haproxy: false"
        );

        await _site.InterruptAsync("deploy", "Wait until the leader and the members are running");

        await _site["node1"].WaitUntilAsync($"test -s {PgHba}; ! grep all,replication {PgHba}");
        await _site.Controller.RunAsync("! psql --no-password 'host=10.0.0.1 port=5002 user=app' -c ''");
    }
}
