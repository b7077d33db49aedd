using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using HaAgent.HostSetup.Local;
using HaAgent.Platform.FileSystem;

namespace HaAgent.HostSetup.Etcd;

/// <summary>The distribution's <c>etcd.service</c> on this host.</summary>
internal sealed partial record EtcdService(string Name, Uri ClientUrl, Uri PeerUrl)
{
    public const string DataDirectory = "/var/lib/etcd/haagent";
    public const string SettingsFile = "/etc/haagent/etcd.env";
    private const string Program = "/usr/bin/etcd";
    private const string InitialFile = "/etc/haagent/etcd-initial.env";
    private const string DropInFile = "/etc/systemd/system/etcd.service.d/haagent.conf";

    private static readonly Version OldestVersion = new(3, 4);
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(45);

    public string Address => PeerUrl.DnsSafeHost;

    public static bool HasData => HostFiles.List($"{DataDirectory}/member/wal", "*.wal").Length > 0;

    public static EtcdService Of(HostState host) =>
        new(host.Name, GetUrl(host.Address, HostNetwork.EtcdPort), GetUrl(host.Address, HostNetwork.EtcdPeerPort));

    public static Uri GetUrl(string address, int port) => new($"https://{HostNetwork.Join(address, port)}");

    /// <exception cref="SetupException">etcd is missing or too old.</exception>
    public static async Task<Version> ReadVersionAsync()
    {
        var output = File.Exists(Program)
            ? await HostShell.RunAsync(Program, "--version")
            : throw new SetupException("etcd is not installed. Run 'apt-get install etcd-server'.");
        var version = Version.Parse(VersionNumber().Match(output).Value);
        return version >= OldestVersion
            ? version
            : throw new SetupException($"This host has etcd {version}. Install etcd {OldestVersion} or later.");
    }

    /// <summary>The package starts an empty etcd on loopback, which this host's member replaces.</summary>
    /// <exception cref="SetupException">Another program may use that etcd.</exception>
    public static async Task RequireUnusedAsync()
    {
        const string Remedy = "The cluster needs an etcd of its own. Use another host, or 'join --no-etcd'.";
        var defaults = File.Exists("/etc/default/etcd") ? await File.ReadAllLinesAsync("/etc/default/etcd") : [];
        if (HasData || Array.Exists(defaults, line => line.TrimStart() is [not '#', ..]))
        {
            throw new SetupException($"{(HasData ? DataDirectory : "/etc/default/etcd")} is in use. {Remedy}");
        }

        if (await HostShell.IsActiveAsync("etcd") && await CountDefaultKeysAsync() is var count and not 0)
        {
            throw new SetupException(
                $"The running etcd {(count is null ? "cannot be examined" : "has keys")}. {Remedy}"
            );
        }
    }

    /// <summary>Writes the settings. The service does not start before <see cref="StartAsync"/>.</summary>
    public async Task ConfigureAsync()
    {
        HostFiles.Write(SettingsFile, RenderSettings(), HostFiles.Public);
        HostFiles.Write(DropInFile, DropIn, HostFiles.Public);
        await HostShell.SystemctlAsync("daemon-reload");
    }

    /// <summary>Starts the only member of a new etcd, or restarts it from its data.</summary>
    /// <param name="token">It determines the cluster ID, so it must never have been used.</param>
    public async Task CreateAsync(EtcdAdmin etcd, string token)
    {
        if (!HasData)
        {
            await KillAsync();
            WriteInitial([(Name, PeerUrl)], $"ETCD_INITIAL_CLUSTER_STATE=new\nETCD_INITIAL_CLUSTER_TOKEN={token}");
        }

        await StartAsync(etcd);
        ForgetPeers();
    }

    /// <summary>With an emptied directory, etcd then neither creates a cluster nor votes under its old ID.</summary>
    public void ForgetPeers() => SetPeers([(Name, PeerUrl)]);

    /// <summary>Names all members, which etcd needs only for its first start.</summary>
    public static void SetPeers(IEnumerable<(string Name, Uri PeerUrl)> peers) =>
        WriteInitial(peers, "ETCD_INITIAL_CLUSTER_STATE=existing");

    /// <summary>Starts the service, and waits until the member knows a leader.</summary>
    public async Task StartAsync(EtcdAdmin etcd)
    {
        await HostShell.SystemctlAsync("enable", "--now", "--no-block", "etcd");
        await Waiting.UntilAsync(
            async () =>
                await etcd.FindStatusAsync(ClientUrl) is { Leader: not 0 } ? null : $"etcd on {Name} is not ready.",
            StartTimeout,
            "etcd"
        );
    }

    /// <summary>Stops the service, so that it does not start again, and renames its data directory.</summary>
    public static async Task SetAsideAsync(string suffix)
    {
        HostFiles.Delete(InitialFile);
        await KillAsync();
        if (Directory.Exists(DataDirectory))
        {
            Directory.Move(DataDirectory, $"{DataDirectory}.{suffix}");
            UnixFileSystem.FsyncDirectory(Path.GetDirectoryName(DataDirectory)!);
        }
    }

    public static Task SetAsideAsync() => SetAsideAsync($"before-{DateTime.UtcNow:yyyyMMdd-HHmmss.fff}");

    /// <summary>Returns the service to the distribution's settings, and leaves it disabled.</summary>
    public static async Task UninstallAsync()
    {
        if (File.Exists(DropInFile))
        {
            await HostShell.SystemctlAsync("disable", "etcd");
            await SetAsideAsync();
            HostFiles.Delete(DropInFile);
            await HostShell.SystemctlAsync("daemon-reload");
        }

        HostFiles.Delete(SettingsFile);
    }

    /// <summary>A member without a quorum ignores SIGTERM for a long time.</summary>
    private static async Task KillAsync()
    {
        await HostShell.SystemctlAsync("stop", "--no-block", "etcd");
        await HostShell.SucceedsAsync("systemctl", "kill", "--signal=KILL", "etcd"); // It fails without a process.
        await HostShell.SystemctlAsync("stop", "etcd");
        await HostShell.SucceedsAsync("systemctl", "reset-failed", "etcd"); // It fails if the unit was unloaded.
    }

    private static void WriteInitial(IEnumerable<(string Name, Uri PeerUrl)> peers, string state)
    {
        var list = string.Join(',', peers.Select(peer => $"{peer.Name}=https://{peer.PeerUrl.Authority}"));
        HostFiles.Write(InitialFile, $"ETCD_INITIAL_CLUSTER={list}\n{state}\n", HostFiles.Public);
    }

    private static async Task<long?> CountDefaultKeysAsync()
    {
        var endpoint = new Uri($"http://localhost:{HostNetwork.EtcdPort}");
        using var etcd = new EtcdAdmin(new SocketsHttpHandler { UseProxy = false }, [endpoint]);
        var all = new RangeRequest
        {
            Key = ByteString.CopyFrom(0),
            RangeEnd = ByteString.CopyFrom(0),
            CountOnly = true,
        };
        try
        {
            return (
                await etcd.CallOneAsync(endpoint, (invoker, options) =>
                    new KV.KVClient(invoker).RangeAsync(all, options).ResponseAsync
                )
            ).Count;
        }
        catch (RpcException)
        {
            return null;
        }
    }

    private string RenderSettings() =>
        $"""
            ETCD_NAME={Name}
            ETCD_DATA_DIR={DataDirectory}
            ETCD_AUTO_COMPACTION_RETENTION=1h
            # An election must fit into retry_timeout. The timeout must be at least ten round trips between the hosts.
            ETCD_ELECTION_TIMEOUT=500
            # Without this, a member of etcd 3.4 that was cut off causes another election when it returns.
            ETCD_PRE_VOTE=true
            # The gateway cannot authenticate users by their certificates.
            ETCD_ENABLE_GRPC_GATEWAY=false

            ETCD_LISTEN_CLIENT_URLS=https://{ClientUrl.Authority}
            ETCD_ADVERTISE_CLIENT_URLS=https://{ClientUrl.Authority}
            ETCD_CERT_FILE={HostFiles.EtcdCertificate}
            ETCD_KEY_FILE={HostFiles.EtcdCertificate}
            ETCD_TRUSTED_CA_FILE={HostFiles.EtcdCaCertificate}
            ETCD_CLIENT_CERT_AUTH=true

            ETCD_LISTEN_PEER_URLS=https://{PeerUrl.Authority}
            ETCD_INITIAL_ADVERTISE_PEER_URLS=https://{PeerUrl.Authority}
            ETCD_PEER_CERT_FILE={HostFiles.EtcdCertificate}
            ETCD_PEER_KEY_FILE={HostFiles.EtcdCertificate}
            ETCD_PEER_TRUSTED_CA_FILE={HostFiles.EtcdCaCertificate}
            ETCD_PEER_CLIENT_CERT_AUTH=true
            ETCD_PEER_CERT_ALLOWED_CN=etcd

            """;

    private static string DropIn =>
        $"""
            [Unit]
            ConditionPathExists={InitialFile}
            Wants=network-online.target
            After=network-online.target
            StartLimitIntervalSec=0

            [Service]
            EnvironmentFile=
            EnvironmentFile={SettingsFile}
            EnvironmentFile={InitialFile}
            ExecStart=
            ExecStart={Program}
            Restart=on-failure
            RestartSec=2s

            NoNewPrivileges=yes
            ProtectSystem=strict
            ReadWritePaths=-/var/lib/etcd
            ProtectHome=yes
            PrivateTmp=yes
            PrivateDevices=yes
            ProtectControlGroups=yes
            ProtectKernelModules=yes
            ProtectKernelTunables=yes
            LockPersonality=yes
            RestrictNamespaces=yes
            RestrictRealtime=yes
            RestrictAddressFamilies=AF_UNIX AF_INET AF_INET6 AF_NETLINK
            SystemCallArchitectures=native
            SystemCallFilter=~@clock @cpu-emulation @debug @module @mount @obsolete @raw-io @reboot @swap
            SystemCallErrorNumber=EPERM
            CapabilityBoundingSet=

            """;

    [GeneratedRegex(@"\d+\.\d+\.\d+")]
    private static partial Regex VersionNumber();
}
