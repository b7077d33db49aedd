using System.Globalization;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>One etcd member that a test can kill, suspend and restart.</summary>
public sealed class EtcdServer : IAsyncDisposable
{
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(30);

    private readonly List<string> _arguments;
    private readonly string _directory;
    private readonly string _metricsUrl;
    private readonly int[] _ports;
    private ChildProcess? _process;

    internal EtcdServer(EtcdSetup setup, string name, string directory, EtcdPorts ports, string peers)
    {
        var scheme = setup.Certificates is null ? "http" : "https";
        Name = name;
        _directory = directory;
        _ports = [ports.Client, ports.Peer, ports.Metrics];
        ClientUrl = EtcdServers.BuildUrl(scheme, setup.Address, ports.Client);
        Endpoint = ClientUrl[(scheme.Length + 3)..];
        _metricsUrl = EtcdServers.BuildUrl("http", setup.Address, ports.Metrics);
        var peerUrl = EtcdServers.BuildUrl("http", setup.Address, ports.Peer);
        var electionTimeoutMs = (int)setup.ElectionTimeout.TotalMilliseconds;
        _arguments =
        [
            "--name",
            name,
            "--data-dir",
            Path.Combine(directory, "data"),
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
            _metricsUrl,
            "--heartbeat-interval",
            FormatNumber(electionTimeoutMs / 10),
            "--election-timeout",
            FormatNumber(electionTimeoutMs),
            "--logger",
            "zap",
            "--log-level",
            "warn",
            "--bcrypt-cost",
            "4", // the minimum; with the default, a login on a busy machine can take longer than a request's timeout
        ];
        if (setup.EnableV2Api)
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
                certificates.CaCertificate,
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
    public bool IsResponsive => IsRunning && !IsFrozen;

    private bool IsFrozen { get; set; }

    private string LogFile => _directory + ".log";

    /// <summary>Starts or restarts the member with its existing data. Does not wait for a Raft leader.</summary>
    public void Start()
    {
        IsFrozen = false;
        _process = ChildProcess.Start(
            new ChildProcessSpec(InstalledPrograms.Etcd, _arguments)
            {
                LogFile = LogFile,
                WorkingDirectory = _directory,
            }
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
            StartTimeout,
            async () =>
            {
                if (_process is not { HasExited: false } process)
                {
                    throw new InvalidOperationException(
                        $"etcd member {Name} has exited:\n{_process?.ReadOutputTail()}"
                    );
                }

                using var response = await http.GetAsync(new Uri(_metricsUrl + "/health"));
                return response.IsSuccessStatusCode;
            }
        );
    }

    /// <summary>Returns the member's Prometheus metrics. This request does not affect the gRPC counters.</summary>
    public async Task<string> GetMetricsAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        return await http.GetStringAsync(new Uri(_metricsUrl + "/metrics"));
    }

    /// <summary>
    /// Sends SIGTERM and waits until the member has exited. A Raft leader first transfers its leadership.
    /// </summary>
    public async Task StopAsync()
    {
        if (_process is { } process && process.Send(Signal.Terminate))
        {
            await process.WaitForExitAsync(StartTimeout);
        }

        await KillAsync();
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
        Directory.Delete(Path.Combine(_directory, "data"), recursive: true);
    }

    /// <summary>Kills the member and replaces its data with a snapshot. The member is not restarted.</summary>
    internal async Task RestoreAsync(string snapshotFile)
    {
        // Restoring to another directory first keeps the outage short.
        var (data, restored) = (Path.Combine(_directory, "data"), Path.Combine(_directory, "restored"));
        string[] identity = ["--name", "--initial-cluster", "--initial-cluster-token", "--initial-advertise-peer-urls"];
        var options = identity.SelectMany(option => _arguments.Skip(_arguments.IndexOf(option)).Take(2));

        // etcd 3.6 has "snapshot restore" only in etcdutl, and etcd 3.4 has no etcdutl.
        var etcdutl = Path.Combine(Path.GetDirectoryName(InstalledPrograms.EtcdCtl)!, "etcdutl");
        var result = await CommandRunner.RunAsync(
            File.Exists(etcdutl) ? etcdutl : InstalledPrograms.EtcdCtl,
            ["snapshot", "restore", snapshotFile, "--data-dir", restored, .. options],
            StartTimeout,
            unprivileged: true
        );
        result.EnsureSuccess();
        await WipeAsync();
        Directory.Move(restored, data);
    }

    /// <summary>Sends SIGSTOP. The kernel still accepts connections, but the member does not respond.</summary>
    public void Freeze()
    {
        RunningProcess.Freeze();
        IsFrozen = true;
    }

    /// <summary>Changes the cluster token, so that the next restore or wipe creates a new cluster ID.</summary>
    public void UseAnotherClusterToken() => _arguments[_arguments.IndexOf("--initial-cluster-token") + 1] += "-new";

    /// <summary>Sends SIGCONT.</summary>
    public void Thaw()
    {
        RunningProcess.Thaw();
        IsFrozen = false;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Array.ForEach(_ports, Ports.Release);
    }

    private ChildProcess RunningProcess =>
        _process is { HasExited: false } process
            ? process
            : throw new InvalidOperationException($"etcd member {Name} is not running.");

    private static string FormatNumber(int number) => number.ToString(CultureInfo.InvariantCulture);
}

/// <summary>The ports of one member.</summary>
/// <param name="Metrics">
/// The port for health checks and metrics. This port uses plain HTTP even if clients must use TLS.
/// </param>
internal sealed record EtcdPorts(int Client, int Peer, int Metrics);
