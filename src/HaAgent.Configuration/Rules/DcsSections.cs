using System.Collections.Immutable;
using System.Text.Json.Nodes;
using HaAgent.Core.Settings;

namespace HaAgent.Configuration.Rules;

/// <summary>Which section names the configuration store.</summary>
public static class DcsSections
{
    /// <summary>Every store that Patroni knows: those not in <see cref="Supported"/> are refused by name.</summary>
    public static readonly ImmutableArray<string> Known =
    [
        "consul",
        "etcd",
        "etcd3",
        "exhibitor",
        "kubernetes",
        "raft",
        "zookeeper",
    ];

    public static readonly ImmutableArray<string> Supported = ["etcd", "etcd3"];

    /// <summary>Keys of which at least one must be given, in the order in which they count.</summary>
    public static readonly ImmutableArray<string> AddressKeys = ["proxy", "url", "hosts", "host", "srv", "srv_suffix"];

    /// <summary>Other names of <c>srv</c>.</summary>
    public static readonly ImmutableArray<string> SrvAliases = ["discovery_srv", "srv_domain"];

    /// <summary>The first supported section by name, for the command line.</summary>
    /// <exception cref="ConfigurationException">There is none: it says which there is instead, and what to do.</exception>
    public static (string Name, JsonObject Section) Choose(JsonObject root) =>
        Find(root)
        ?? throw ConfigurationException.WithText(
            "etcd3",
            null,
            "Can not find suitable configuration of distributed configuration store\nAvailable implementations: "
                + string.Join(", ", Supported)
                + "\n"
                + Advice(root)
        );

    private static string Advice(JsonObject root)
    {
        const string NameEtcd = "a section etcd3 with hosts, or the option --dcs-url etcd3://HOST:2379";
        var others = Known.Except(Supported).Where(name => root[name] is not null).ToArray();
        if (others.Length > 0)
        {
            var sections = string.Join(" and ", others);
            return $"The configuration names {sections}: this version cannot read a cluster's state from there. For that cluster use patronictl. "
                + $"If the cluster's state is in etcd, say where: {NameEtcd}.";
        }

        return Supported.FirstOrDefault(name => root[name] is not null) is { } unusable
            ? $"The section {unusable} is there, but it holds no settings. Say where etcd is: {NameEtcd}."
            : $"The configuration has no section for a store. Say where etcd is: {NameEtcd}.";
    }

    public static (string Name, JsonObject Section)? Find(JsonObject root)
    {
        var name = Supported.FirstOrDefault(name => IsGiven(root, name));
        return name is not null && root[name] is JsonObject section ? (name, section) : null;
    }

    /// <summary>An empty section counts as absent.</summary>
    public static bool IsGiven(JsonObject root, string name) => root[name] is JsonObject { Count: > 0 };
}
