namespace HaAgent.EndToEnd.Tests.Ansible;

/// <summary>Uses the cluster of docs/start/tutorial.md from outside, with what the playbook has printed.</summary>
public sealed class PrintedConnectionTests : IAsyncDisposable
{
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

    private readonly AnsibleSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task EveryDriverContinues_WhenEachHostIsLostInTurn()
    {
        await _site.StartAsync(AnsibleSite.Debian13, hostCount: 3);
        await _site.WriteInventoryAsync(AnsibleSite.ReadTutorialBlock("yaml"));
        await File.WriteAllTextAsync(
            _site.Controller.GetPath("/root/ansible.cfg"),
            AnsibleSite.ReadTutorialBlock("ini")
        );
        var summary = await _site.RunAsUserAsync("ansible-playbook haagent.cluster.deploy");
        await _site.Controller.RunAsync($"writes='{DriverClients.FindString(summary, "Writes")}'\n{UseSessionAndDump}");
        await _site.Controller.RunAsync(TryOwnUsers);

        var password = await _site["node1"].RunAsync("cat /etc/haagent/passwords/app");
        await using var clients = new DriverClients(_site, summary, password);
        await clients.StartAsync();

        // Without the interval, each round can have a takeover.
        await _site["node1"].RunAsync("haagentctl edit-config --force --set haagent.min_failover_interval=0");
        foreach (var name in new[] { "node3", "node2", "node1" })
        {
            await clients.WaitForAllAsync();
            var role = await _site[name].RunAsync($"haagentctl list -f tsv | grep -P '^demo\t{name}\t' | cut -f4");
            var lostAt = DateTimeOffset.UtcNow;
            await _site[name].SwitchOffAsync();
            await clients.WaitForAllAsync();
            clients.Report($"lose {name} ({role})", lostAt);

            await _site[name].SwitchOnAsync();
            await _site[name]
                .WaitUntilAsync("runuser -u postgres -- psql -c 'TABLE pg_stat_wal_receiver' | grep streaming");
            await _site[name].WaitUntilAsync("haagentctl why | grep 'would be replaced by an early takeover'");
        }
    }
}
