using HaAgent.EndToEnd.Tests.Support;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Packages;

/// <summary>
/// Installs, upgrades and removes the amd64 packages under real systemd. The host runs one cluster: the leader
/// <c>a</c> in <c>haagent.service</c>, and the replica <c>b</c> in <c>haagent@b.service</c>.
/// </summary>
public sealed class SystemdPackageTests : IAsyncDisposable
{
    private const string BothAreHealthy = """
        haagentctl list -f tsv >/tmp/list
        grep -P '\ta\t.*\tLeader\trunning' /tmp/list
        grep -P '\tb\t.*\tReplica\tstreaming' /tmp/list
        """;

    /// <summary>Prints what an upgrade or a crash of an agent must not change.</summary>
    private const string DescribeServersAndLock = """
        head -qn1 /var/lib/postgresql/{a,b}/postmaster.pid
        etcdctl get /service/demo/leader -w fields | grep -E '"(Value|CreateRevision)"'
        """;

    private const string GuardsAndAgentsAreCurrent = """
        test "$(pgrep -cx haagent-guard)" = 2
        for pid in $(pgrep -x 'haagent|haagent-guard|patroni'); do test -e "$(readlink /proc/$pid/exe)"; done
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly SystemdHost _host = new();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task DebKeepsPostgresRunning_FromInstallationToPurge()
    {
        await BootAsync();
        await _host.RunAsync("apt-get install --yes /packages/haagent_*_amd64.deb");
        await StartClusterAsync();
        await using (var writer = await StartWriterAsync())
        {
            var before = await _host.RunAsync(DescribeServersAndLock);
            await ReloadAsync();
            await KillLeaderAgentAsync();
            await _host.RunAsync("haagentctl edit-config -s haagent.failover_profile=fast --force");
            await _host.WaitUntilAsync("haagentctl list | grep 'profile \"fast\" is in force'");
            await UpgradeDebAsync();
            await _host.RunAsync("haagentctl edit-config -s haagent.failover_profile=default --force");
            await AssertUninterruptedAsync(writer, before);
        }

        await RunReplicaUnderPatroniNamesAsync();
        await _host.RunAsync(
            """
            systemctl stop haagent
            test ! -e /var/lib/postgresql/a/postmaster.pid
            systemctl start haagent haagent@b
            """
        );
        await _host.WaitUntilAsync("haagentctl list | grep streaming");
        await _host.RunAsync("apt-get purge --yes haagent");
        await AssertRemovedAsync();
    }

    /// <summary>The host is Debian, so this test covers the scripts of the package but not its dependencies.</summary>
    [Fact(Explicit = true)]
    public async Task RpmKeepsPostgresRunning_FromInstallationToRemoval()
    {
        await BootAsync();
        await _host.RunAsync("rpm --install --nodeps /packages/haagent-*.x86_64.rpm");
        await StartClusterAsync();
        await using (var writer = await StartWriterAsync())
        {
            var before = await _host.RunAsync(DescribeServersAndLock);
            var output = await _host.RunAsync("rpm --reinstall --nodeps /packages/haagent-*.x86_64.rpm");
            await AssertBothRestartedAsync(output);
            await AssertUninterruptedAsync(writer, before);
        }

        await _host.RunAsync(
            """
            apt-get purge --yes patroni
            rpm --install --nodeps /packages/haagent-patroni-compat-*.noarch.rpm
            systemctl cat patroni | grep -x 'ExecStart=/usr/bin/patroni /etc/patroni/patroni.yml'
            patronictl list | grep streaming
            rpm --erase haagent haagent-patroni-compat
            """
        );
        await AssertRemovedAsync();
    }

    [Fact(Explicit = true)]
    public async Task ArchiveRunsFromUsrLocal()
    {
        const string Unpack =
            "tar --extract -f /packages/*-amd64.tar.gz --directory /usr/local --strip-components 1 --no-overwrite-dir";
        await BootAsync();
        await _host.RunAsync($"{Unpack}; mkdir /etc/haagent; systemctl daemon-reload");
        await StartClusterAsync();
        await using var writer = await StartWriterAsync();
        var before = await _host.RunAsync(DescribeServersAndLock);
        await AssertBothRestartedAsync(await _host.RunAsync($"{Unpack}; /usr/local/libexec/haagent/restart-agents"));
        await AssertUninterruptedAsync(writer, before);
    }

    /// <summary>The leader has the sandbox, and the replica has only the unit.</summary>
    [Fact]
    public async Task OnlySandboxBlocksSetuidPrograms_AndItSurvivesCrashAndUpgrade()
    {
        await BootAsync();
        await _host.RunAsync(
            """
            apt-get install --yes /packages/haagent_*_amd64.deb
            install -D -m 644 -t /etc/systemd/system/haagent.service.d /usr/share/haagent/examples/hardening.conf
            install -m 4755 /usr/bin/touch /usr/local/bin/touch-as-root
            """
        );
        await StartClusterAsync();
        await _host.RunAsync(
            """
            run() { psql -U postgres -p "$1" -c "COPY (SELECT WHERE false) TO PROGRAM '$2'"; }
            install -d -o postgres /usr/local/archive /etc/pgbouncer/leader /mnt/late
            mount -t tmpfs tmpfs /mnt/late
            for command in 'touch-as-root /root/file' 'touch /usr/local/archive/file'; do
              run 5433 "$command"
              run 5432 "! $command"
            done
            for directory in /etc/pgbouncer/leader /mnt/late /tmp; do
              run 5432 "touch $directory/file"
              test -e $directory/file
            done
            """
        );
        await using (var writer = await StartWriterAsync())
        {
            var before = await _host.RunAsync(DescribeServersAndLock);
            await KillLeaderAgentAsync();
            await UpgradeDebAsync();
            await AssertUninterruptedAsync(writer, before);
        }

        // The guard and the server are now in different mount namespaces.
        await AssertGuardFencesFrozenLeaderAsync();
    }

    /// <summary>Imitates RHEL 8: glibc 2.28, OpenSSL 1.1.1, and a kernel without <c>pidfd_open</c>.</summary>
    [Fact(Explicit = true)]
    public async Task SupervisesAndFences_WithOldLibrariesAndKernel()
    {
        var sysroot = Environment.GetEnvironmentVariable("HAAGENT_TEST_SYSROOT");
        Assert.SkipWhen(sysroot is null, "This test needs the sysroot. Run \"./build.sh test-packages\".");
        await BootAsync(
            $"--bind-ro={sysroot}/lib64:/glibc",
            $"--bind-ro={await DebianRoots.GetOldOpenSslAsync()}:/ssl"
        );
        await _host.RunAsync(
            """
            apt-get install --yes /packages/haagent_*_amd64.deb
            mkdir /etc/systemd/system/haagent{,@}.service.d
            printf '[Service]\nSystemCallFilter=~pidfd_open:ENOSYS\n' |
              tee /etc/systemd/system/haagent{,@}.service.d/old-kernel.conf
            """
        );
        await BuiltPackages.RunScriptAsync(
            "patchelf --set-interpreter /glibc/ld-linux-x86-64.so.2 --force-rpath --set-rpath /glibc:/ssl \"$1\"/haagent*",
            _host.GetPath("/usr/bin")
        );
        await StartClusterAsync();
        await VerifyLeaderWithRevocationListAsync();
        var libraries = await _host.RunAsync("cat /proc/$(systemctl show --property MainPID --value haagent)/maps");
        Assert.All(["/glibc/libc-2.28.so", "/ssl/libcrypto.so.1.1"], name => Assert.Contains(name, libraries));
        Assert.DoesNotContain("pidfd", await _host.RunAsync("ls -l $(printf '/proc/%s/fd ' $(pgrep haagent)) || true"));

        await _host.RunAsync(
            "pkill -KILL -x haagent-guard; kill -KILL $(head -n1 /var/lib/postgresql/b/postmaster.pid)"
        );
        await _host.WaitUntilAsync("journalctl -u haagent | grep 'Lease guard exited'; pg_isready -p 5433");
        await _host.WaitUntilAsync(GuardsAndAgentsAreCurrent);
        await AssertGuardFencesFrozenLeaderAsync();
    }

    /// <summary>Makes the leader's agent log in with <c>sslcrl</c>, for which it calls OpenSSL directly.</summary>
    private async Task VerifyLeaderWithRevocationListAsync()
    {
        await _host.RunAsync(
            """
            cd /etc/haagent
            openssl req -x509 -noenc -subj /CN=ca -keyout ca.key -out ca.crt
            openssl req -x509 -noenc -subj /CN=a -CA ca.crt -CAkey ca.key -keyout a.key -out a.crt
            mkdir demoCA; touch demoCA/index.txt; echo 01 >demoCA/crlnumber
            openssl ca -gencrl -cert ca.crt -keyfile ca.key -out ca.crl
            chown postgres a.key a.crt ca.crt ca.crl
            echo "  parameters: {ssl: on, ssl_cert_file: $PWD/a.crt, ssl_key_file: $PWD/a.key}" >>haagent.yml
            systemctl reload haagent
            until psql -U postgres -Atc 'SHOW ssl' | grep -x on; do sleep 1; done
            sed -i "s|superuser: {|&sslmode: verify-ca, sslrootcert: $PWD/ca.crt, sslcrl: $PWD/ca.crl, |" haagent.yml
            """
        );
        await KillLeaderAgentAsync();
        await _host.WaitUntilAsync(
            """
            psql -U postgres -Atc 'SELECT usename FROM pg_stat_activity JOIN pg_stat_ssl USING (pid) WHERE ssl' |
              grep -x postgres
            """
        );
    }

    private async Task AssertGuardFencesFrozenLeaderAsync()
    {
        await _host.RunAsync("pg_isready; systemctl kill --kill-who=main --signal=STOP haagent");
        await _host.WaitUntilAsync("sleep 1; psql -U postgres -p 5433 -Atc 'SELECT pg_is_in_recovery()' | grep -x f");
        Assert.Contains("no response", await _host.RunAsync("pg_isready || true"));
    }

    /// <summary>
    /// Boots a Debian system that has only a loopback network, and keeps all changes to its files in memory. The
    /// packages are in its directory <c>/packages</c>. Skips the test without root or without the packages.
    /// </summary>
    private async Task BootAsync(params string[] options) =>
        await _host.StartAsync([
            $"--bind-ro={BuiltPackages.Directory}:/packages",
            $"--directory={await DebianRoots.GetHostAsync()}",
            "--volatile=overlay",
            "--private-network",
            .. options,
        ]);

    private async Task StartClusterAsync()
    {
        Assert.Equal("disabled", await _host.RunAsync("systemctl is-enabled haagent || true"));
        Assert.Equal("", await _host.RunAsync("pgrep -a haagent || true"));
        Assert.Equal(
            "",
            await _host.RunAsync("systemd-analyze verify --man=no haagent.service haagent@b.service 2>&1")
        );

        await File.WriteAllTextAsync(_host.GetPath("/tmp/haagent.yml"), CreateConfiguration("a", portOffset: 0));
        await File.WriteAllTextAsync(_host.GetPath("/tmp/b.yml"), CreateConfiguration("b", portOffset: 1));
        await _host.RunAsync(
            """
            sed -i "s|BIN_DIR|$(echo /usr/lib/postgresql/*/bin)|" /tmp/*.yml
            install -g postgres -m 640 /tmp/*.yml /etc/haagent
            systemctl enable --now haagent
            """
        );
        await _host.WaitUntilAsync("haagentctl list | grep 'Leader.*running'");
        await _host.RunAsync("systemctl enable --now haagent@b");
        await _host.WaitUntilAsync(BothAreHealthy);
    }

    private async Task<WriterClient> StartWriterAsync()
    {
        await _host.RunAsync($"psql -U postgres -c 'CREATE TABLE {WriterClient.Table} (id bigint PRIMARY KEY)'");
        var target = $"Host={_host.GetPath("/run/postgresql")};Username=postgres;Pooling=false";
        var writer = WriterClient.Start([target], TimeSpan.FromMilliseconds(10));
        await writer.WaitForCommitAsync(Timeout);
        return writer;
    }

    private async Task ReloadAsync()
    {
        await _host.RunAsync(
            "echo '  parameters: {work_mem: 7MB}' >>/etc/haagent/haagent.yml; systemctl reload haagent"
        );
        await _host.WaitUntilAsync("psql -U postgres -Atc 'SHOW work_mem' | grep -x 7MB");
    }

    private async Task KillLeaderAgentAsync()
    {
        await _host.RunAsync("kill -9 $(systemctl show --property MainPID --value haagent)");
        await _host.WaitUntilAsync(
            """
            systemctl show --property NRestarts haagent | grep -x NRestarts=1
            systemctl is-active haagent
            systemctl show --property StatusText haagent | grep 'the leader with the lock'
            """
        );
    }

    private async Task UpgradeDebAsync()
    {
        var output = await _host.RunAsync(
            """
            dpkg-deb --raw-extract /packages/haagent_*_amd64.deb /tmp/next
            sed -i 's/^Version: .*/Version: 999/' /tmp/next/DEBIAN/control
            dpkg-deb -Znone --build /tmp/next /tmp/next.deb
            apt-get install --yes /tmp/next.deb
            """
        );
        await AssertBothRestartedAsync(output);

        // The guard would have fired by now if the new agent had not renewed the lease.
        await _host.WaitUntilAsync(
            """
            cycles=$(journalctl -u haagent -o cat | tac | sed '/restart the agent in place/q' | grep -c 'no action')
            test $cycles -gt 6
            """
        );
    }

    private async Task AssertBothRestartedAsync(string upgradeOutput)
    {
        Assert.True(upgradeOutput.Split("now runs the new version").Length == 3, upgradeOutput);
        await _host.WaitUntilAsync(GuardsAndAgentsAreCurrent);
    }

    private async Task AssertUninterruptedAsync(WriterClient writer, string serversAndLock)
    {
        await _host.WaitUntilAsync(BothAreHealthy);
        await writer.WaitForCommitAsync(Timeout);
        await writer.StopAsync();
        Assert.Equal("", writer.LastFailure);
        Assert.Equal(serversAndLock, await _host.RunAsync(DescribeServersAndLock));
        var rows = await _host.RunAsync($"psql -U postgres -Atc 'SELECT count(*) FROM {WriterClient.Table}'");
        Assert.Equal($"{writer.AcknowledgedRows.Count}", rows);
    }

    /// <summary>Installs the compatibility package beside Debian's Patroni, uses it, and removes it.</summary>
    private async Task RunReplicaUnderPatroniNamesAsync()
    {
        await _host.RunAsync(
            """
            systemctl stop haagent@b
            apt-get install --yes /packages/haagent-patroni-compat_*_all.deb
            patroni --version | grep -xE 'patroni 4\.[0-9]+\.[0-9]+'
            cp -p /etc/haagent/b.yml /etc/patroni/b.yml
            cp -p /etc/haagent/b.yml /etc/patroni/config.yml
            for unit in patroni@b patroni; do
              systemctl stop patroni@b
              systemctl start $unit
              test "$(readlink /proc/$(systemctl show --property MainPID --value $unit)/exe)" = /usr/bin/haagent
            done
            """
        );
        await _host.WaitUntilAsync("patronictl -c /etc/patroni/config.yml list | grep streaming");
        await _host.RunAsync(
            """
            apt-get purge --yes haagent-patroni-compat
            test ! -e /var/lib/postgresql/b/postmaster.pid
            systemctl is-active haagent
            test -z "$(dpkg --verify patroni)$(dpkg-divert --list '*patroni*')"
            """
        );
    }

    private async Task AssertRemovedAsync()
    {
        await _host.WaitUntilAsync("test -z \"$(pgrep -u postgres)\"");
        await _host.RunAsync(
            """
            test -z "$(find /usr/bin /usr/lib/systemd /etc/systemd -name 'haagent*')"
            ls /etc/haagent/{haagent,b}.yml
            for node in a b; do
              /usr/lib/postgresql/*/bin/pg_controldata /var/lib/postgresql/$node | grep 'shut down'
            done
            """
        );
    }

    /// <summary>Returns a file that ends in the <c>postgresql</c> section, so that a test can append to it.</summary>
    private static string CreateConfiguration(string name, int portOffset) =>
        $$"""
            scope: demo
            name: {{name}}
            restapi: {listen: '127.0.0.1:{{8008 + portOffset}}', connect_address: '127.0.0.1:{{8008 + portOffset}}'}
            etcd3: {host: '127.0.0.1:2379'}
            bootstrap:
              dcs:
                ttl: 30
                loop_wait: 2
                retry_timeout: 10
                synchronous_mode: false
                postgresql: {use_pg_rewind: true}
              initdb: [data-checksums]
            postgresql:
              listen: 127.0.0.1:{{5432 + portOffset}}
              connect_address: 127.0.0.1:{{5432 + portOffset}}
              data_dir: /var/lib/postgresql/{{name}}
              bin_dir: BIN_DIR
              pgpass: /run/haagent/{{name}}.pgpass
              basebackup: {checkpoint: fast}
              authentication:
                superuser: {username: postgres, password: secret}
                replication: {username: replicator, password: secret}
              pg_hba: [local all all trust, host all all 127.0.0.1/32 trust, host replication all 127.0.0.1/32 trust]

            """;
}
