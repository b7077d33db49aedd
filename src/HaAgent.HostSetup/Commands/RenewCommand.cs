using System.Net;
using System.Text;
using HaAgent.HostSetup.Certificates;
using HaAgent.HostSetup.Local;

namespace HaAgent.HostSetup.Commands;

/// <summary>
/// <c>haagent renew</c>: issues the certificates that are due. It needs neither etcd nor the network.
/// </summary>
internal static class RenewCommand
{
    /// <param name="names">Names or addresses to add to the server's certificate, now and at each renewal.</param>
    public static async Task RunAsync(string[] names, SetupPlan plan)
    {
        var host = HostState.Read()
            ?? throw new SetupException("This host was not set up by 'haagent init' or 'haagent join'.");
        if (
            Array.Find(names, name => Uri.CheckHostName(name) == UriHostNameType.Unknown || !Ascii.IsValid(name)) is
            { } invalid
        )
        {
            throw new SetupException($"'{invalid}' is neither an IP address nor a host name in ASCII.");
        }

        var authority = ClusterAuthority.Load();
        var now = DateTimeOffset.UtcNow;
        if (!authority.IsValidAt(now))
        {
            throw new SetupException(
                $"The cluster's CA is not valid on {now:yyyy-MM-dd}. Check the clock of this host."
            );
        }

        if (names.Length > 0)
        {
            var normalized = names.Select(name => IPAddress.TryParse(name, out var address) ? $"{address}" : name);
            host = host with
            {
                Cluster = host.Cluster with { CertificateNames = [.. host.Cluster.CertificateNames.Union(normalized)] },
            };
            plan.AddAction("Record the names.", host.Save);
        }

        // The certificate that leave has issued must last, and an erased one must not return.
        var due = host.Stage is HostStage.Left or HostStage.Removed ? [] : HostCertificates.FindDue(host, authority);
        var expiresAt = authority.Limit(now + ClusterAuthority.CertificateLifetime);
        due.ForEach(file => plan.Add($"Renew {file.Path}.", () => file.IssueAsync(authority, expiresAt)));
        if (await plan.RunAsync())
        {
            Console.WriteLine(
                due.Count == 0
                    ? "No certificate is due."
                    : $"The new certificates are valid until {expiresAt:yyyy-MM-dd}."
            );
        }

        if (authority.ExpiresAt < now + ClusterAuthority.CertificateLifetime)
        {
            throw new SetupException(
                $"The cluster's CA expires on {authority.ExpiresAt:yyyy-MM-dd}. Replace it with 'haagent rekey'."
            );
        }
    }
}
