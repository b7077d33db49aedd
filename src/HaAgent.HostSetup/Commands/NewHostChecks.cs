using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Commands;

/// <summary>The refusals that <c>init</c> and <c>join</c> share.</summary>
internal static class NewHostChecks
{
    /// <exception cref="SetupException">The host has another agent, another etcd, or a wrong clock.</exception>
    public static async Task RequireUnusedAsync(HostState host)
    {
        if (DateTime.UtcNow.AddDays(1) < File.GetLastWriteTimeUtc("/usr/bin/haagent"))
        {
            throw new SetupException(
                $"The clock of this host says {DateTime.UtcNow:yyyy-MM-dd}, which is before haagent was built. Set it."
            );
        }

        string[] files =
        [
            HostFiles.Configuration,
            HostFiles.Authority,
            HostFiles.EtcdCertificate,
            "/etc/haagent/haagent.env",
        ];
        if (Array.Find(files, File.Exists) is { } file)
        {
            throw new SetupException(
                $"{file} belongs to another setup. If that is no longer used, move the file away."
            );
        }

        foreach (var unit in (string[])[AgentService.Unit, "patroni"])
        {
            if (await HostShell.IsActiveAsync(unit))
            {
                throw new SetupException($"{unit}.service is running, so this host already belongs to a cluster.");
            }
        }

        if (host.HasEtcd)
        {
            await EtcdService.ReadVersionAsync();
            await EtcdService.RequireUnusedAsync();
        }
    }

    /// <summary>Returns the ports on which the other hosts must reach this one.</summary>
    /// <param name="hasRunningServer">Whether PostgreSQL's port is still in use by the distribution's server.</param>
    public static int[] GetPorts(HostState host, bool hasRunningServer) =>
        [
            .. host.HasEtcd ? (int[])[HostNetwork.EtcdPort, HostNetwork.EtcdPeerPort] : [],
            .. host.HasData ? (int[])[HostNetwork.ApiPort] : [],
            .. host.HasData && !hasRunningServer ? (int[])[host.Cluster.Port] : [],
        ];
}
