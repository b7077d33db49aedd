using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Invitations;
using HaAgent.HostSetup.Local;
using HaAgent.HostSetup.Servers;

namespace HaAgent.HostSetup.Clusters;

/// <summary>Takes the cluster's services and secrets off this host. The data of PostgreSQL and of etcd stays.</summary>
internal static class HostEraser
{
    /// <param name="kept">The files that a server without the agent still needs.</param>
    public static async Task EraseAsync(HostState host, params string[] kept)
    {
        await HostShell.SystemctlAsync(
            "disable",
            "--now",
            HostCertificates.RenewalTimer,
            HostCertificates.RenewalService
        );
        await AgentService.DisableAsync();
        await EtcdService.UninstallAsync();
        AgentService.Uninstall();
        await HostShell.SystemctlAsync("daemon-reload");
        if (host.HasData)
        {
            await SystemUser.AsPostgresAsync(new InvitationStore(HostFiles.RunDirectory).Clear);
        }

        string[] certificates =
        [
            HostFiles.Authority,
            HostFiles.CaCertificate,
            HostFiles.EtcdCaCertificate,
            HostFiles.MemberCertificate,
            HostFiles.EtcdCertificate,
            HostFiles.EtcdRootCertificate,
        ];
        var passwords = ClusterPasswords.GetUsers(host.Cluster).Select(ClusterPasswords.GetPath);
        HostFiles.Delete(certificates.Concat(passwords).Except(kept));
        HostFiles.Delete(HostFiles.PasswordFile, HostFiles.EtcdHosts, HostFiles.State);
    }
}
