using HaAgent.Testing.Etcd;

namespace HaAgent.Testing.Consul;

/// <summary>The options of the Consul cluster for a test.</summary>
public sealed record ConsulSetup
{
    /// <summary>The number of servers: 1 or 3.</summary>
    public int Servers { get; init; } = 1;

    /// <summary>The local address on which the servers listen.</summary>
    public string Address { get; init; } = "127.0.0.1";

    public string Datacenter { get; init; } = "dc1";

    /// <summary>If set, clients must use TLS with a certificate from this CA. If null, they use plain HTTP.</summary>
    public TestCertificates? Certificates { get; init; }

    /// <summary>Whether Consul denies every request that its token does not allow.</summary>
    public bool UseAcls { get; init; }

    /// <summary>The server setting <c>session_ttl_min</c>, or null for Consul's default of 10 seconds.</summary>
    public TimeSpan? MinimumSessionTtl { get; init; }

    /// <summary>
    /// The directory for data and logs, or null for a temporary directory that is deleted afterwards.
    /// </summary>
    public string? RootDirectory { get; init; }

    /// <summary>The preferred client port of the first server, used if it is free. Null means any port.</summary>
    public int? FirstPort { get; init; }
}
