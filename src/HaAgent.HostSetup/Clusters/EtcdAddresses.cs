using HaAgent.HostSetup.Etcd;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Clusters;

/// <summary>The file of <c>etcd3.hosts_file</c>, which the agent keeps current.</summary>
internal static class EtcdAddresses
{
    /// <summary>Returns this host's own etcd, and those in the file.</summary>
    public static IEnumerable<Uri> Read(HostState host) =>
        (File.Exists(HostFiles.EtcdHosts) ? File.ReadAllLines(HostFiles.EtcdHosts) : [])
            .Select(line => Uri.TryCreate($"https://{line.Trim()}", UriKind.Absolute, out var url) ? url : null)
            .OfType<Uri>()
            .Concat(host.HasEtcd ? [EtcdService.Of(host).ClientUrl] : [])
            .OrderBy(url => url.DnsSafeHost != host.Address);

    public static async Task WriteAsync(HostState host, IEnumerable<Uri?> urls)
    {
        var text = string.Concat(urls.OfType<Uri>().Distinct().Select(url => $"{url.Authority}\n"));
        HostFiles.CreateDirectory(HostFiles.AgentState);
        if (!host.HasData)
        {
            HostFiles.Write(HostFiles.EtcdHosts, text, HostFiles.Public);
            return;
        }

        HostFiles.SetOwner(HostFiles.AgentState, await SystemUser.FindAsync("postgres"));
        await SystemUser.AsPostgresAsync(() => HostFiles.Write(HostFiles.EtcdHosts, text, HostFiles.Public));
    }
}
