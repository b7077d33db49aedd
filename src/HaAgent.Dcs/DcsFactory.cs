using System.Text.Json.Nodes;
using HaAgent.Dcs.Consul;
using HaAgent.Dcs.Consul.Options;
using HaAgent.Dcs.Contracts;
using HaAgent.Dcs.Etcd;
using HaAgent.Dcs.Etcd.Options;
using HaAgent.Dcs.Etcd.Protocol;
using HaAgent.Dcs.Kubernetes;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Records;
using HaAgent.Dcs.Settings;
using HaAgent.Dcs.ZooKeeper;
using HaAgent.Dcs.ZooKeeper.Options;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;

namespace HaAgent.Dcs;

/// <summary>Chooses the DCS backend for the agent and for <c>haagentctl</c>. No other code names a backend.</summary>
public static class DcsFactory
{
    /// <summary>The configuration sections of all backends.</summary>
    public static readonly SettingSection[] Sections =
    [
        .. DcsSchema.Mount(ConsulSchema.Section, ConsulOptions.SectionName),
        .. DcsSchema.Mount(EtcdSchema.Section, "etcd3"),
        .. DcsSchema.Mount(EtcdSchema.Section, "etcd"),
        KubernetesSchema.Section,
        .. DcsSchema.Mount(ZooKeeperSchema.Section, ZooKeeperOptions.SectionName),
    ];

    /// <summary>
    /// Returns the endpoints of a DCS section, and the setting that gives them. There are none with SRV discovery, or
    /// on Kubernetes.
    /// </summary>
    /// <exception cref="ConfigurationException">The address is missing or malformed.</exception>
    public static (Setting Source, Uri[] Urls) ReadEndpoints(SettingValues section)
    {
        var (source, urls) = section.Path switch
        {
            ConsulOptions.SectionName => ConsulOptions.ReadEndpoints(section),
            KubernetesOptions.SectionName => (KubernetesSchema.Context, []),
            ZooKeeperOptions.SectionName => (ZooKeeperSchema.Hosts, ZooKeeperOptions.ReadHosts(section).Servers),
            _ => EtcdOptions.ReadEndpoints(section),
        };
        return (source, source == EtcdSchema.Srv ? [] : urls);
    }

    /// <summary>Parses the keys of a cluster, which another client has read from etcd.</summary>
    public static ClusterState ParseEtcdKeys(Etcdserverpb.RangeResponse range, string prefix) =>
        ClusterStateParser.Parse(
            range.Kvs.Select(key => EtcdRequests.ToStoredKey(key, prefix)),
            clusterId: range.Header.ClusterId
        );

    /// <summary>Validates a DCS section of the configuration and returns its backend. Opens no connection.</summary>
    /// <param name="sectionName">The name of the section, which selects the backend, such as <c>etcd3</c>.</param>
    /// <param name="section">The content of the section.</param>
    /// <param name="scope">The cluster name.</param>
    /// <param name="namespace">The key prefix; null or empty means <c>service</c>.</param>
    /// <param name="memberName">This member's name; empty for <c>haagentctl</c>.</param>
    /// <exception cref="ConfigurationException">
    /// The DCS is not supported, or a setting is missing, is malformed or refers to an unusable file.
    /// </exception>
    public static IDcsBackend Create(
        string sectionName,
        JsonObject section,
        string scope,
        string? @namespace,
        string memberName
    ) =>
        sectionName switch
        {
            "etcd" or "etcd3" => new EtcdBackend(EtcdOptions.Read(section, scope, @namespace, memberName, sectionName)),
            ConsulOptions.SectionName => new ConsulBackend(ConsulOptions.Read(section, scope, @namespace, memberName)),
            KubernetesOptions.SectionName => new KubernetesBackend(new(section, scope, memberName)),
            ZooKeeperOptions.SectionName => new ZooKeeperBackend(
                ZooKeeperOptions.Read(section, scope, @namespace, memberName)
            ),
            _ => throw new ConfigurationException(sectionName, null, "is not a DCS that this version supports."),
        };
}
