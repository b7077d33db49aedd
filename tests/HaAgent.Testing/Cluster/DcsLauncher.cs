using HaAgent.Testing.Consul;
using HaAgent.Testing.Dcs;
using HaAgent.Testing.Etcd;
using HaAgent.Testing.ZooKeeper;

namespace HaAgent.Testing.Cluster;

/// <summary>Starts the DCS of a <see cref="TestCluster"/>.</summary>
public static class DcsLauncher
{
    /// <summary>Starts the DCS and waits until it is healthy. With Consul, each node gets a client agent.</summary>
    /// <param name="directory">The directory for data and logs, or null for a temporary one.</param>
    public static async Task<DcsServers> StartAsync(ClusterOptions options, string? directory = null)
    {
        var address = options.Network?.DcsAddress ?? "127.0.0.1";
        if (options.Dcs == TestDcsKind.Consul)
        {
            return await StartConsulAsync(options, directory, address);
        }

        if (options.Dcs == TestDcsKind.ZooKeeper)
        {
            return await ZooKeeperServers.StartAsync(
                new(options.DcsMembers, address, options.DcsHosts, options.PreferredPorts.Dcs)
            );
        }

        return await EtcdServers.StartAsync(
            options.Etcd with
            {
                Members = options.DcsMembers,
                Hosts = options.DcsHosts,
                RootDirectory = directory,
                FirstPort = options.PreferredPorts.Dcs,
                Address = address,
            }
        );
    }

    private static async Task<ConsulServers> StartConsulAsync(ClusterOptions options, string? directory, string address)
    {
        var consul = await ConsulServers.StartAsync(
            options.Consul with
            {
                Servers = options.DcsMembers,
                RootDirectory = directory,
                FirstPort = options.PreferredPorts.Dcs,
                Address = address,
            }
        );
        try
        {
            var names = options.Names.Take(options.Nodes);
            await Task.WhenAll(names.Select(name => consul.StartClientAsync(name, options.Network?[name])));
            return consul;
        }
        catch
        {
            await consul.DisposeAsync();
            throw;
        }
    }
}
