namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Uses the cluster of docs/start/tutorial.md from outside, with what the playbook has printed.</summary>
public sealed class PrintedConnectionTests : IAsyncDisposable
{
    private const string Deploy = "ansible-playbook haagent.cluster.deploy";

    private const string UseSessionAndDump = """
        cd
        export PGPASSFILE=demo.pgpass
        psql "$writes" -At -v ON_ERROR_STOP=1 -c 'CREATE TABLE orders AS SELECT 1 AS id' \
          -c 'SET work_mem = 1234' -c 'CREATE TEMPORARY TABLE cart ()' -c 'LISTEN jobs' \
          -c 'DECLARE page CURSOR WITH HOLD FOR TABLE orders' \
          -c 'FETCH page' -c 'TABLE cart' -c 'NOTIFY jobs' -c 'SHOW work_mem' >session
        grep 1234kB session
        grep 'notification "jobs"' session
        pg_dump "$writes" --format custom --file app.dump
        pg_restore --dbname "$writes" --clean --exit-on-error app.dump
        """;

    private const string TryOwnUsers = """
        export PGHOST=10.0.0.2 PGSSLMODE=require
        for user in postgres replicator rewinder pgbouncer_auth pooler-node1; do
          export PGPASSWORD=$(ssh 10.0.0.1 "cat /etc/haagent/passwords/$user || echo none")
          for port in 5000 5001 5002 5432 6432; do
            for target in dbname=app dbname=pgbouncer 'dbname=app replication=true'; do
              psql "port=$port user=$user $target" -c '' 2>&1 | grep FATAL
            done
          done
        done
        """;

    /// <summary>A new cluster has a ttl of 10 s, so a stall of 6 s can fence the primary.</summary>
    private const string StopAgentRepeatedly = """
        agent=$(systemctl show --property MainPID --value haagent)
        for seconds in 2 3 4; do
          kill -STOP $agent
          sleep $seconds
          kill -CONT $agent
          sleep 10
        done
        """;

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task EveryDriverContinues_WhenEachHostIsLostInTurn()
    {
        var inventory = AnsibleSite.ReadTutorialBlock("yaml");
        await _site.StartAsync(AnsibleSite.Debian13, hostCount: 3);
        await _site.WriteInventoryAsync(inventory);
        await File.WriteAllTextAsync(
            _site.Controller.GetPath("/root/ansible.cfg"),
            AnsibleSite.ReadTutorialBlock("ini")
        );
        var summary = await _site.RunAsUserAsync(Deploy);
        await _site.Controller.RunAsync($"writes='{DriverClients.FindString(summary, "Writes")}'\n{UseSessionAndDump}");
        await _site.Controller.RunAsync(TryOwnUsers);

        // Without the interval, each round can have a takeover.
        await _site["node1"].RunAsync("haagentctl edit-config --force --set haagent.min_failover_interval=0");
        await RunClientsAsync(UseProxiesAsync);

        await _site.WriteInventoryAsync($"{inventory}\n{AnsibleSite.ReadTutorialBlock("yaml", number: 2)}");
        summary = await _site.RunAsUserAsync(Deploy);
        Assert.Contains("@10.0.0.100:5432/", DriverClients.FindString(summary, "Writes"), StringComparison.Ordinal);
        await RunClientsAsync(UseFloatingAddressAsync);
    }

    private async Task RunClientsAsync(Func<DriverClients, Task> scenario)
    {
        var password = await _site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        await using var clients = new DriverClients(_site, await _site.ReadConnectionsAsync(), password);
        await clients.StartAsync();
        await scenario(clients);
    }

    private async Task UseProxiesAsync(DriverClients clients)
    {
        await AssertSessionsSurviveSlowAgentAsync(clients);
        foreach (var role in new[] { "Replica", "Sync Standby", "Leader" })
        {
            await LoseHostAsync(clients, role, "HAProxy");
        }
    }

    private async Task UseFloatingAddressAsync(DriverClients clients)
    {
        await AssertSessionsSurviveSlowAgentAsync(clients);
        var started = DateTimeOffset.UtcNow;
        await LoseHostAsync(clients, "Replica", "floating address");
        await LoseHostAsync(clients, "Sync Standby", "floating address");
        clients.AssertNoErrors(DriverClients.WriteLabels, started);
        await LoseHostAsync(clients, "Leader", "floating address");
    }

    private async Task AssertSessionsSurviveSlowAgentAsync(DriverClients clients)
    {
        await clients.WaitForAllAsync();
        var leader = await _site.GetLeaderAsync("node1");
        var started = DateTimeOffset.UtcNow;
        await leader.RunAsync(StopAgentRepeatedly);
        await clients.WaitForAllAsync();
        clients.AssertNoErrors(DriverClients.Labels, started);
    }

    /// <summary>Cuts the power of the host with this role, reports the worst clients, and brings it back.</summary>
    private async Task LoseHostAsync(DriverClients clients, string role, string route)
    {
        await _site["node1"].WaitUntilAsync("haagentctl why | grep 'would be replaced by an early takeover'");
        await clients.WaitForAllAsync();
        var host = _site[await _site["node1"].RunAsync($@"haagentctl list -f tsv | grep -P '\t{role}\t' | cut -f2")];
        var lostAt = DateTimeOffset.UtcNow;
        await host.SwitchOffAsync();
        await clients.WaitForAllAsync();
        clients.Report($"{route}, lose {host.Name} ({role})", lostAt);

        await host.SwitchOnAsync();
        await host.WaitUntilAsync("runuser -u postgres -- psql -c 'TABLE pg_stat_wal_receiver' | grep streaming");
        await host.WaitUntilAsync("test $(haagentctl list -f tsv | cut -f5 | grep -cx streaming) = 2");
    }
}
