using System.Text.Json.Nodes;
using HaAgent.Testing.Consul;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Cluster;

/// <summary>The options of a <see cref="TestCluster"/>.</summary>
public sealed record ClusterOptions
{
    /// <summary>Selects the fast failover profile in a file that also spells out Patroni's default timing.</summary>
    public static ClusterOptions FastProfile =>
        new()
        {
            TtlSeconds = 30,
            LoopWaitSeconds = 10,
            RetryTimeoutSeconds = 10,
            DcsOverrides = new JsonObject { ["haagent"] = new JsonObject { ["failover_profile"] = "fast" } },
            Consul = new ConsulSetup { MinimumSessionTtl = TimeSpan.FromSeconds(5) },
        };

    public string Scope { get; init; } = "batman";
    public int Nodes { get; init; } = 3;

    /// <summary>The names of the nodes. There must be at least <see cref="Nodes"/> of them.</summary>
    public IReadOnlyList<string> Names { get; init; } = ["a", "b", "c", "d", "e"];

    /// <summary>The DCS to start. Only a test that depends on a particular DCS sets this.</summary>
    public TestDcsKind Dcs { get; init; } = TestDcs.Selected;

    /// <summary>The number of etcd members or Consul servers: 1 or 3.</summary>
    public int DcsMembers { get; init; } = 1;

    /// <summary>The host of each etcd or ZooKeeper server; null to run them beside the test.</summary>
    public IReadOnlyList<TestHost>? DcsHosts { get; init; }

    /// <summary>The options of etcd. The cluster sets the number of members, their addresses and directory.</summary>
    public EtcdSetup Etcd { get; init; } = new();

    /// <summary>The options of Consul. The cluster sets the number of servers, their address and directory.</summary>
    public ConsulSetup Consul { get; init; } = new();

    /// <summary>
    /// A DCS that is shared with other test clusters, each under its own scope. The caller disposes it. If null, the
    /// test cluster starts its own DCS.
    /// </summary>
    public DcsServers? SharedDcs { get; init; }

    /// <summary>
    /// A network with one host for each node name. The caller disposes the network. If null, all nodes and the DCS use
    /// the loopback address.
    /// </summary>
    public TestNetwork? Network { get; init; }

    /// <summary>
    /// Whether the primary holds <see cref="TestNetwork.FloatingAddress"/>. All servers then use the same port. This
    /// requires a <see cref="Network"/>.
    /// </summary>
    public bool UseFloatingIp { get; init; }

    public bool UseHaProxy { get; init; }

    /// <summary>Whether each agent serves the web page.</summary>
    public bool UseWebPage { get; init; }

    /// <summary>Whether to keep all files under a path that contains a space and a quote.</summary>
    public bool UseSpaceInPaths { get; init; }

    /// <summary>Whether to run a <see cref="WriterWitness"/>, which detects a second writable server.</summary>
    public bool UseWitness { get; init; } = true;

    /// <summary>
    /// Whether the witness commits without waiting for a synchronous standby. It then also detects an old primary that
    /// has lost its standbys but is still writable.
    /// </summary>
    public bool WitnessCommitsLocally { get; init; }

    /// <summary>The executable of another agent, such as Patroni, or null for HaAgent.</summary>
    public string? AgentProgram { get; init; }

    /// <summary>Whether the agents log event IDs, which <see cref="TestNode.ReadLog"/> requires.</summary>
    public bool LogsEventIds { get; init; }

    /// <summary>Whether the agents can be blocked with <see cref="AgentBlocker"/>.</summary>
    public bool CanBlockAgents { get; init; }

    /// <summary>
    /// The size of the <see cref="SmallVolume"/> on which each node keeps its files, so that a test can fill the disk.
    /// If null, the nodes use the machine's disk.
    /// </summary>
    public int? VolumeMebibytes { get; init; }

    public int TtlSeconds { get; init; } = 20;
    public int LoopWaitSeconds { get; init; } = 5;
    public int RetryTimeoutSeconds { get; init; } = 5;

    /// <summary>If set, the REST APIs use TLS and require a client certificate. If null, they use plain HTTP.</summary>
    public TestCertificates? Certificates { get; init; }

    /// <summary>Settings that are merged into <c>bootstrap.dcs</c>.</summary>
    public JsonObject DcsOverrides { get; init; } = [];

    /// <summary>Settings that are merged into the configuration file of every node.</summary>
    public JsonObject LocalOverrides { get; init; } = [];

    /// <summary>The superuser's password. If null, a password with many special characters is used.</summary>
    public string? Password { get; init; }

    public string RestPassword { get; init; } = RestClient.Password;

    /// <summary>The ports to use if they are free.</summary>
    public PreferredPorts PreferredPorts { get; init; } = new();
}

/// <summary>Ports to use if they are free. Null means any port.</summary>
/// <param name="Rest">The REST port of the first node. The other nodes use the following ports.</param>
/// <param name="Postgres">The PostgreSQL port of the first node. The other nodes use the following ports.</param>
/// <param name="Dcs">The client port of the first DCS member.</param>
/// <param name="Web">The port of the first node's web page. The other nodes use the following ports.</param>
public sealed record PreferredPorts(
    int? Rest = null,
    int? Postgres = null,
    int? Dcs = null,
    HaProxyPorts? HaProxy = null,
    int? Web = null
);
