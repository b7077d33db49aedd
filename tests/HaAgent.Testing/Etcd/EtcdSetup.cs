using HaAgent.Testing.Processes;

namespace HaAgent.Testing.Etcd;

/// <summary>The options of the etcd cluster for a test.</summary>
public sealed record EtcdSetup
{
    /// <summary>A server with etcd's default peer URL and token. All such servers have the same IDs.</summary>
    public static EtcdSetup Standalone { get; } =
        new()
        {
            Arguments =
            [
                "--initial-advertise-peer-urls=http://localhost:2380",
                "--initial-cluster=etcd0=http://localhost:2380",
                "--initial-cluster-token=etcd-cluster",
            ],
        };

    /// <summary>The number of members: 1 or 3.</summary>
    public int Members { get; init; } = 1;

    /// <summary>The local address to listen on. Use <c>::1</c> for IPv6.</summary>
    public string Address { get; init; } = "127.0.0.1";

    /// <summary>The host of each member, which replaces <see cref="Address"/>; null for this machine.</summary>
    public IReadOnlyList<TestHost>? Hosts { get; init; }

    /// <summary>The backend quota, or null for etcd's default of 2 GB.</summary>
    public long? QuotaBytes { get; init; }

    /// <summary>If set, clients must use TLS with a certificate from this CA. If null, they use plain HTTP.</summary>
    public TestCertificates? Certificates { get; init; }

    /// <summary>Whether etcd also serves the v2 API.</summary>
    public bool EnableV2Api { get; init; }

    /// <summary>The Raft election timeout. The minimum lease TTL is about 1.5 times as long.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>More options for etcd. They override the generated ones.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    /// <summary>
    /// The directory for data and logs, or null for a temporary directory that is deleted afterwards.
    /// </summary>
    public string? RootDirectory { get; init; }

    /// <summary>The preferred client port of the first member, used if it is free. Null means any port.</summary>
    public int? FirstPort { get; init; }
}
