using HaAgent.EndToEnd.Tests.Packages;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;
using HaAgent.Testing.Postgres;
using HaAgent.Testing.Processes;

namespace HaAgent.EndToEnd.Tests.Leases;

/// <summary>
/// A QEMU virtual machine with Debian's kernel and an emulated Intel 6300ESB watchdog, which runs the native agent and
/// PostgreSQL from memory. QEMU exits when the machine is reset, and at no other time.
/// </summary>
internal static class WatchdogGuest
{
    /// <summary>The address at which the guest reaches the host's loopback interface.</summary>
    public const string HostAddress = "10.0.2.2";

    /// <summary>PID 1 of the guest. It never exits, and a kernel panic does not reset the machine either.</summary>
    private const string Init = """
        #!/busybox sh
        /busybox --install -s /sbin
        export PATH=/usr/bin:/bin:/sbin
        mount -t proc proc /proc
        mount -t sysfs sysfs /sys
        mount -t devtmpfs dev /dev
        mkdir -m 1777 /dev/shm /tmp /run
        for module in e1000 watchdog i6300esb; do insmod /$module.ko*; done
        ip link set lo up
        ip address add 10.0.2.15/24 dev eth0
        ip link set eth0 up
        chown -R postgres /node /dev/watchdog
        chmod 700 /node/data
        su postgres -c 'exec /haagent /node/haagent.yml' &
        while :; do sleep 1000; done

        """;

    // The data directory is created on the host, because initdb takes minutes on an emulated processor.
    private const string CreateImage = """
        directory=$1 kernel=$2 agent=$3 bin=$4
        cd "$directory/root"
        mkdir -p bin dev etc proc sbin sys
        echo 'postgres:x:999:999::/node:/bin/sh' >etc/passwd
        echo '127.0.0.1 localhost' >etc/hosts
        ln -s /busybox bin/sh
        cp "$5" busybox
        cp "$agent" "$agent-guard" "$kernel"/*.ko* .
        programs=("$bin"/{postgres,initdb,pg_ctl,pg_controldata,pg_basebackup} /usr/bin/setsid)
        # ldd fails if busybox is linked statically.
        libraries=$({ ldd "$agent" "${programs[@]}"; ldd busybox || true; } | grep -o '[[:space:]]/[^ ]*' | sort -u)
        cp --dereference --parents "${programs[@]}" $libraries .
        share=$("$bin/pg_config" --sharedir)
        cp --recursive --dereference --parents "$share/timezonesets" "$("$bin/pg_config" --pkglibdir)/plpgsql.so" .
        cp --recursive --dereference --parents /usr/share/zoneinfo/UTC /usr/share/zoneinfo/Etc .
        chmod -R a+rX .
        chmod 755 init
        find . | cpio --quiet --create --format newc --owner 0:0 >../initrd
        """;

    /// <summary>Boots the guest. Its console is the output of the returned process.</summary>
    /// <param name="configuration">The agent's configuration file. <c>data_dir</c> must be <c>/node/data</c>.</param>
    /// <param name="postgresPort">The port on the host that leads to port 5432 of the guest.</param>
    public static async Task<ChildProcess> StartAsync(TempDirectory directory, string configuration, int postgresPort)
    {
        Assert.SkipUnless(AgentBinaries.AreNative, "The guest needs the native executables.");
        var qemu = InstalledPrograms.Qemu;
        var kernel = await DebianRoots.GetKernelAsync();
        var node = TempDirectory.CreateIn(directory.CreateSubdirectory("root"), "node");
        await File.WriteAllTextAsync(directory.GetFilePath("root/init"), Init);
        await File.WriteAllTextAsync(Path.Join(node, "haagent.yml"), configuration);
        var initdb = await CommandRunner.RunAsync(
            Path.Join(PostgresInstallation.BinDirectory, "initdb"),
            ["--no-sync", "--no-locale", "--username", "postgres", Path.Join(node, "data")],
            TimeSpan.FromMinutes(2),
            environment: new Dictionary<string, string?> { ["TZ"] = "UTC" },
            unprivileged: true
        );
        initdb.EnsureSuccess();
        await BuiltPackages.RunScriptAsync(
            CreateImage,
            directory.Path,
            kernel,
            AgentBinaries.Agent,
            PostgresInstallation.BinDirectory,
            InstalledPrograms.BusyBox
        );

        string[] arguments =
        [
            .. "-accel tcg -cpu max -m 1024 -nographic -no-reboot -device i6300esb".Split(' '),
            .. new[] { "-nic", $"user,model=e1000,hostfwd=tcp:127.0.0.1:{postgresPort}-:5432" },
            .. new[] { "-kernel", Path.Join(kernel, "vmlinuz"), "-initrd", directory.GetFilePath("initrd") },
            .. new[] { "-append", "console=ttyS0 quiet panic=0" },
        ];
        return ChildProcess.Start(
            new ChildProcessSpec(qemu, arguments)
            {
                LogFile = directory.GetFilePath("console.log"),
                WorkingDirectory = directory.Path,
            }
        );
    }
}
