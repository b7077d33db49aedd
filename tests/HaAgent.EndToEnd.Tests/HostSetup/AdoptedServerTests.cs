using HaAgent.EndToEnd.Tests.Ansible;
using HaAgent.EndToEnd.Tests.Examples;

namespace HaAgent.EndToEnd.Tests.HostSetup;

/// <summary>Runs docs/start/one-server.md with a server that has slots, md5 logins and included files.</summary>
public sealed class AdoptedServerTests : IAsyncDisposable
{
    private const string Page = "docs/start/one-server.md";
    private const string Password = "secret";

    private const string CreateProductionServer = $"""
        cd /etc/postgresql/*/main
        printf '%s\n' wal_level=logical "listen_addresses='*'" max_connections=150 password_encryption=md5 \
          archive_mode=on "archive_command='test -n %f'" shared_preload_libraries=pg_stat_statements \
          pg_stat_statements.track=all >conf.d/own.conf
        printf '# Gr\366\337e\nhost app app 10.0.0.0/24 md5\n' >>pg_hba.conf
        systemctl restart 'postgresql@*'
        runuser -u postgres -- psql -v ON_ERROR_STOP=1 <<<"
          CREATE ROLE app LOGIN PASSWORD '{Password}'; CREATE DATABASE app OWNER app;
          ALTER SYSTEM SET work_mem = '17MB';
          SELECT pg_reload_conf(), pg_create_physical_replication_slot('barman', true);
          SELECT pg_create_logical_replication_slot('cdc', 'pgoutput');"
        """;

    private const string KeptState = """
        SELECT string_agg(name || '=' || setting, ' ' ORDER BY name) FROM pg_settings
         WHERE name IN ('wal_level', 'max_connections', 'password_encryption', 'archive_command', 'work_mem', 'shared_buffers',
                        'pg_stat_statements.track', 'data_checksums')
        UNION ALL SELECT string_agg(slot_name, ' ' ORDER BY slot_name) FROM pg_replication_slots WHERE slot_name !~ '^node'
        UNION ALL SELECT rolpassword FROM pg_authid WHERE rolname = 'app'
        UNION ALL SELECT system_identifier::text FROM pg_control_system()
        """;

    /// <summary>Holds a command in the checkpoint before its handover, and runs another command meanwhile.</summary>
    private const string DefineDuringCheckpoint = """
        during_checkpoint() {
          checkpointer=$(pgrep -f '^postgres: .*checkpointer')
          kill -STOP $checkpointer
          $1 --yes &
          until pgrep -f '^postgres: .*CHECKPOINT'; do kill -0 $! || return; sleep 0.1; done
          eval "$2"
          kill -CONT $checkpointer
          wait $!
        }
        """;

    private const string HashFiles = "find /etc/postgresql -type f -exec sha256sum {} + | sort";
    private const string Roles = "SELECT string_agg(rolname, ' ' ORDER BY rolname) FROM pg_roles";

    private readonly SetupSite _site = new();

    private DeploymentHost First => _site["node1"];

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact(Explicit = true)]
    public async Task KeepsTheServer_ThroughTheManualsSteps()
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 3, packages: "postgresql");
        await First.RunAsync(CreateProductionServer);
        var (state, roles) = (await First.QueryAsync(KeptState), await First.QueryAsync(Roles));
        var rules = await First.RunAsync("sha256sum /etc/postgresql/*/main/pg_hba.conf");
        var clients = await _site.StartClientsAsync(Password);

        await _site.FollowAsync(Page, "Adopt the server");
        await clients.AssertNoLossAsync("adopt the server, and join two hosts");
        Assert.Equal(state, await First.QueryAsync(KeptState));

        await First.WaitUntilAsync("haagentctl switchover --force");
        await clients.AssertNoLossAsync("switch over");
        Assert.Equal(state, await (await _site.FindAsync("Leader")).QueryAsync(KeptState));

        await _site.FollowAsync(Page, "Leave the cluster");
        await clients.AssertNoLossAsync("remove two hosts, and leave");
        Assert.Equal((state, roles), (await First.QueryAsync(KeptState), await First.QueryAsync(Roles)));
        Assert.Equal(rules, await First.RunAsync("sha256sum /etc/postgresql/*/main/pg_hba.conf"));
        await First.RunAsync("systemctl is-active postgresql@17-main; ! pgrep -x 'haagent|etcd'");
    }

    [Fact(Explicit = true)]
    public async Task PutsTheServerBack_IfTheAgentFails()
    {
        await _site.StartAsync(AnsibleSite.Debian12, count: 3);
        await First.RunAsync(CreateProductionServer);
        var clients = await _site.StartClientsAsync(Password);
        await AssertRefusesAsync("ssl_ca_file", "/etc/ssl/certs/ssl-cert-snakeoil.pem", "has ssl_ca_file");
        await AssertRefusesAsync("ssl", "on", "ALTER SYSTEM RESET ssl");
        await AssertRefusesAsync("synchronous_standby_names", "other", "has synchronous_standby_names");
        var before = (
            await First.RunAsync(HashFiles),
            await First.QueryAsync(KeptState),
            await First.QueryAsync(Roles)
        );

        await First.RunAsync(
            "mkdir /run/systemd/system/haagent.service.d; printf '[Service]\\nExecStartPre=false\\nRestartSec=5\\n' >$_/test.conf"
        );
        Assert.Matches(
            "(?s)could not start the server.*runs the server as before",
            await _site.RunAsync("node1", "! haagent init demo --adopt 2>&1")
        );
        await clients.AssertNoLossAsync("fail to adopt");
        Assert.Equal(
            before,
            (await First.RunAsync(HashFiles), await First.QueryAsync(KeptState), await First.QueryAsync(Roles))
        );

        await First.RunAsync("rm -r /run/systemd/system/haagent.service.d");
        await _site.RunWithKillsAsync("node1", "haagent init demo --adopt");
        await _site.RunAsync("node2", $"haagent join {await _site.GetTokenAsync("node1")}");
        await _site.RunWithKillsAsync("node3", $"haagent join {await _site.GetTokenAsync("node1")} --witness");
        await _site["node3"].RunAsync("test ! -e /etc/haagent/passwords");
        await clients.AssertNoLossAsync("adopt with kills");

        await First.WaitUntilAsync("haagentctl switchover --dry-run");
        await First.SwitchOffAsync();
        await clients.AssertNoLossAsync("lose the primary beside a witness");
        await _site.RunAsync("node2", "haagent remove-host node1 --switched-off");
        await _site.RunAsync("node3", "haagent remove-host node3");
        await _site.RunAsync("node2", "haagent leave");
        await clients.AssertNoLossAsync("leave on a host that has joined");
        Assert.Equal(before.Item2, await _site["node2"].QueryAsync(KeptState));
    }

    [Fact(Explicit = true)]
    public async Task KeepsEditsAfterAnInterruption_AndLeavesDespiteALatePause()
    {
        const string Interrupt = "during_checkpoint 'haagent init demo --adopt' 'kill -KILL $!' || test $? = 137";
        const string FailAgent = "/run/systemd/system/haagent.service.d/test.conf";
        await _site.StartAsync(AnsibleSite.Debian12, count: 1);
        await First.RunAsync(CreateProductionServer);

        await _site.RunAsync("node1", $"{DefineDuringCheckpoint}\n{Interrupt}");
        await First.RunAsync("echo 'host all all 10.9.0.0/24 reject' >>/etc/postgresql/15/main/pg_hba.conf");
        await First.QueryAsync("ALTER SYSTEM SET work_mem = '11MB'");
        await First.QueryAsync("SELECT pg_reload_conf()");
        var edited = (await First.RunAsync(HashFiles), await First.QueryAsync(KeptState));
        await First.RunAsync($"printf '[Service]\\nExecStartPre=false\\n' | install -D /dev/stdin {FailAgent}");
        Assert.Contains(
            "runs the server as before",
            await _site.RunAsync("node1", "! haagent init demo --adopt 2>&1"),
            StringComparison.Ordinal
        );
        Assert.Equal(edited, (await First.RunAsync(HashFiles), await First.QueryAsync(KeptState)));

        await _site.RunAsync("node1", $"rm {FailAgent}\n{DefineDuringCheckpoint}\n{Interrupt}");
        await First.RunAsync(
            "echo max_connections=170 >>/etc/postgresql/15/main/conf.d/own.conf; systemctl restart postgresql@15-main"
        );
        await _site.RunAsync("node1", "haagent init demo --adopt");
        Assert.Equal("170", await First.QueryAsync("SHOW max_connections"));

        await _site.RunAsync(
            "node1",
            $"{DefineDuringCheckpoint}\nduring_checkpoint 'haagent leave' 'haagentctl pause --wait'"
        );
        await First.RunAsync("systemctl is-active postgresql@15-main; pg_lsclusters | grep online");
    }

    [Fact(Explicit = true)]
    public async Task RequiresLocalesAndTablespaces_AndAdoptsAgain()
    {
        const string AddLocale = "localedef -i de_DE -f UTF-8 de_DE.UTF-8";
        const string AddDirectory = "install -d -o postgres -m 700 /srv/space";
        await _site.StartAsync(AnsibleSite.Debian13, count: 2);
        await First.RunAsync($"{AddLocale}; {AddDirectory}\n{CreateProductionServer}");
        await First.QueryAsync("CREATE TABLESPACE space LOCATION '/srv/space'");
        await First.QueryAsync("CREATE DATABASE german TEMPLATE template0 LOCALE 'de_DE.UTF-8' TABLESPACE space");
        var join =
            $"haagent join {SetupSite.ListTokens(await _site.RunAsync("node1", "haagent init demo --adopt"))[0]}";
        await _site.AssertRefusedAsync("node2", join, "locale de_DE.UTF-8");
        await _site["node2"].RunAsync(AddLocale);
        await _site.AssertRefusedAsync("node2", join, "tablespace in /srv/space");
        await _site.RunAsync("node2", $"{AddDirectory}; {join}");

        await _site["node2"].WaitUntilAsync("haagentctl switchover --force");
        await _site.RunAsync("node1", "haagent remove-host node1");
        join = $"haagent join {await _site.GetTokenAsync("node2")}";
        await _site.AssertRefusedAsync("node1", join, "not empty here");
        await _site.RunAsync("node1", $"{join} --set-data-aside");
        Assert.Equal(
            "/srv/space.before-join-1",
            await First.RunAsync("readlink /var/lib/postgresql/17/main/pg_tblspc/*")
        );
        await First.RunAsync("ls /srv/space.before-join-1/PG_17*; runuser -u postgres -- psql -c SELECT german");

        await _site.RunAsync("node1", "haagent remove-host node1");
        await _site.RunAsync(
            "node2",
            """
            haagent leave
            printf '[Service]\nExecStartPre=false\n' |
              install -D /dev/stdin /run/systemd/system/etcd.service.d/test.conf
            ! haagent init again --adopt --replace-certificate || exit 1
            rm /run/systemd/system/etcd.service.d/test.conf
            systemctl restart postgresql@17-demo
            haagent init again --adopt --replace-certificate
            """
        );
    }

    [Fact(Explicit = true)]
    public async Task UpgradesAnAdoptedServer_AndLeavesWithTheNewVersion()
    {
        await _site.StartAsync(AnsibleSite.Debian13, count: 3, packages: "./haagent_*.deb etcd-server");
        const string InstallOld = """
            echo 'deb [trusted=yes] file:/srv/pgdg/apt trixie-pgdg main' >/etc/apt/sources.list.d/old.list
            apt-get update; apt-get install --yes postgresql-15
            """;
        const string InstallNew = """
            echo 'create_main_cluster = false' >>/etc/postgresql-common/createcluster.conf
            apt-get install --yes postgresql-17
            """;
        await Task.WhenAll(
            First.RunAsync(InstallOld),
            _site["node2"].RunAsync(InstallOld),
            AnsibleSite.InstallAsync(_site["node3"], "postgresql")
        );
        await First.RunAsync(CreateProductionServer);
        await First.RunAsync(
            "runuser -u postgres -- psql -c 'SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots'"
        );
        var clients = await _site.StartClientsAsync(Password);
        var tokens = SetupSite.ListTokens(await _site.RunAsync("node1", "haagent init demo --adopt"));
        await _site.RunAsync("node2", $"haagent join {tokens[0]}");
        await _site.AssertRefusedAsync("node3", $"haagent join {tokens[1]}", "runs PostgreSQL 15");

        await Task.WhenAll(First.RunAsync(InstallNew), _site["node2"].RunAsync(InstallNew));
        await _site.RunAsync("node1", "haagentctl upgrade --to 17 --force");
        await _site.RunAsync("node3", $"haagent join {await _site.GetTokenAsync("node2")}");
        await clients.AssertNoLossAsync("upgrade, and join a host");

        await _site.FollowAsync(Page, "Leave the cluster");
        await clients.AssertNoLossAsync("leave");
        await First.RunAsync("systemctl is-active postgresql@17-demo");
        Assert.Equal(
            "17MB|150",
            await First.QueryAsync("SELECT current_setting('work_mem'), current_setting('max_connections')")
        );
    }

    private async Task AssertRefusesAsync(string parameter, string value, string message)
    {
        await First.QueryAsync($"ALTER SYSTEM SET {parameter} = '{value}'");
        await First.QueryAsync("SELECT pg_reload_conf()");
        await _site.AssertRefusedAsync("node1", "haagent init demo --adopt", message);
        await First.QueryAsync($"ALTER SYSTEM RESET {parameter}");
        await First.QueryAsync("SELECT pg_reload_conf()");
    }
}
