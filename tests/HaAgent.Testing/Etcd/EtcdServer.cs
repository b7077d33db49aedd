using System.Globalization;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>One etcd member that a test can kill, suspend and restart.</summary>
public sealed class EtcdServer : IAsyncDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly List<string> _arguments;
    private readonly string _folder;
    private readonly string _metrics;
    private readonly int[] _ports;
    private ChildProcess? _process;

    internal EtcdServer(EtcdSetup setup, string name, string folder, EtcdPorts ports, string peers)
    {
        var scheme = setup.Certificates is null ? "http" : "https";
        Name = name;
        _folder = folder;
        _ports = [ports.Client, ports.Peer, ports.Metrics];
        ClientUrl = EtcdServers.Url(scheme, setup.Address, ports.Client);
        Endpoint = ClientUrl[(scheme.Length + 3)..];
        _metrics = EtcdServers.Url("http", setup.Address, ports.Metrics);
        var peerUrl = EtcdServers.Url("http", setup.Address, ports.Peer);
        var election = (int)setup.ElectionTimeout.TotalMilliseconds;
        _arguments =
        [
            "--name",
            name,
            "--data-dir",
            Path.Combine(folder, "data"),
            "--listen-client-urls",
            ClientUrl,
            "--advertise-client-urls",
            ClientUrl,
            "--listen-peer-urls",
            peerUrl,
            "--initial-advertise-peer-urls",
            peerUrl,
            "--initial-cluster",
            peers,
            "--initial-cluster-token",
            peers, // unique, so that the clusters of different tests reject each other
            "--listen-metrics-urls",
            _metrics,
            "--heartbeat-interval",
            Text(election / 10),
            "--election-timeout",
            Text(election),
            "--logger",
            "zap",
            "--log-level",
            "warn",
        ];
        if (setup.AnswersV2)
        {
            _arguments.Add("--enable-v2");
        }

        if (setup.QuotaBytes is { } quota)
        {
            _arguments.AddRange(["--quota-backend-bytes", quota.ToString(CultureInfo.InvariantCulture)]);
        }

        if (setup.Certificates is { } certificates)
        {
            _arguments.AddRange([
                "--cert-file",
                certificates.ServerCertificate,
                "--key-file",
                certificates.ServerKey,
                "--client-cert-auth",
                "--trusted-ca-file",
                certificates.Authority,
            ]);
        }
    }

    public string Name { get; }

    public int ClientPort => _ports[0];

    /// <summary>The port for communication between the members.</summary>
    public int PeerPort => _ports[1];

    /// <summary>The client URL, such as <c>http://127.0.0.1:2379</c>.</summary>
    public string ClientUrl { get; }

    /// <summary>The client address as <c>host:port</c>. An IPv6 address is in brackets.</summary>
    public string Endpoint { get; }

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>Whether the member is running and not suspended.</summary>
    public bool Answers => IsRunning && !IsFrozen;

    private bool IsFrozen { get; set; }

    private string LogFile => _folder + ".log";

    /// <summary>Starts or restarts the member with its existing data. Does not wait for a Raft leader.</summary>
    public void Start()
    {
        IsFrozen = false;
        _process = ChildProcess.Start(
            new ChildProcessSpec(InstalledPrograms.Etcd, _arguments) { LogFile = LogFile, WorkingFolder = _folder }
        );
    }

    /// <summary>
    /// Waits until the member's health check reports that the cluster has a leader and accepts writes.
    /// </summary>
    /// <exception cref="InvalidOperationException">
    /// The member has exited. The message contains its last output.
    /// </exception>
    public async Task WaitUntilHealthyAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false })
        {
            Timeout = TimeSpan.FromSeconds(5),
        };
        await Eventually.HoldsAsync(
            $"etcd member {Name} has a leader and accepts writes (log: {LogFile})",
            Patience,
            async () =>
            {
                if (_process is not { HasExited: false } process)
                {
                    throw new InvalidOperationException($"etcd member {Name} has exited:\n{_process?.LastOutput()}");
                }

                using var answer = await http.GetAsync(new Uri(_metrics + "/health"));
                return answer.IsSuccessStatusCode;
            }
        );
    }

    /// <summary>Returns the member's Prometheus metrics. Reading them does not change its gRPC counters.</summary>
    public async Task<string> MetricsAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        return await http.GetStringAsync(new Uri(_metrics + "/metrics"));
    }

    /// <summary>Sends SIGKILL and waits until the member has exited.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            _process = null;
            await process.DisposeAsync();
        }
    }

    /// <summary>
    /// Kills the member and deletes its data. The next start creates an empty member with the same name.
    /// </summary>
    public async Task WipeAsync()
    {
        await KillAsync();
        Directory.Delete(Path.Combine(_folder, "data"), recursive: true);
    }

    /// <summary>Kills the member and replaces its data with a snapshot. Does not start it.</summary>
    internal async Task RestoreAsync(string snapshotFile)
    {
        // Restoring to another directory first keeps the outage short.
        var (data, restored) = (Path.Combine(_folder, "data"), Path.Combine(_folder, "restored"));
        string[] identity = ["--name", "--initial-cluster", "--initial-cluster-token", "--initial-advertise-peer-urls"];
        var options = identity.SelectMany(option => _arguments.Skip(_arguments.IndexOf(option)).Take(2));

        // etcd 3.6 has this command only in etcdutl, which 3.4 lacks.
        var etcdutl = Path.Combine(Path.GetDirectoryName(InstalledPrograms.EtcdCtl)!, "etcdutl");
        var result = await Command.RunAsync(
            File.Exists(etcdutl) ? etcdutl : InstalledPrograms.EtcdCtl,
            ["snapshot", "restore", snapshotFile, "--data-dir", restored, .. options],
            Patience,
            unprivileged: true
        );
        result.OrThrow();
        await WipeAsync();
        Directory.Move(restored, data);
    }

    /// <summary>Sends SIGSTOP. The kernel still accepts connections, but the member does not respond.</summary>
    public void Freeze()
    {
        Running.Freeze();
        IsFrozen = true;
    }

    /// <summary>Changes the cluster token, so that the next restore or wipe creates a new cluster ID.</summary>
    public void UseAnotherClusterToken() => _arguments[_arguments.IndexOf("--initial-cluster-token") + 1] += "-new";

    /// <summary>Sends SIGCONT.</summary>
    public void Thaw()
    {
        Running.Thaw();
        IsFrozen = false;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Array.ForEach(_ports, Ports.Release);
    }

    private ChildProcess Running =>
        _process is { HasExited: false } process
            ? process
            : throw new InvalidOperationException($"etcd member {Name} is not running.");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The ports of one member.</summary>
/// <param name="Metrics">
/// The port for health checks and metrics. It uses plain HTTP even if clients must use TLS.
/// </param>
internal sealed record EtcdPorts(int Client, int Peer, int Metrics);
