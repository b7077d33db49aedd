using System.Net;
using System.Net.Sockets;
using HaAgent.Configuration.Options;
using HaAgent.Ctl.Execution;
using HaAgent.Model.Cluster;

namespace HaAgent.Ctl.HaProxy;

/// <summary>Finds the addresses of the members for a <c>haproxy.cfg</c>, and warns of unusable ones.</summary>
internal static class HaProxyAddresses
{
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Returns the members that have a usable address. Any other member makes the exit code 1, so that a script does
    /// not install an incomplete file.
    /// </summary>
    public static List<HaProxyMember> GetMembers(ClusterState cluster, int? poolerPort, CtlContext context)
    {
        var members = new List<HaProxyMember>();
        foreach (var member in cluster.Members)
        {
            if (HaProxyMember.From(member, poolerPort) is not { } found)
            {
                context.Log.Warning($"The member {member.Name} is left out, because it has no usable TCP address.");
                context.MarkFailed();
                continue;
            }

            // Different member names can become the same server name.
            while (members.Exists(other => other.Name == found.Name))
            {
                found = found with { Name = found.Name + "_" };
            }

            members.Add(found);
        }

        return members;
    }

    /// <summary>Returns the addresses from which the agents connect to a TCP admin socket.</summary>
    /// <param name="sockets">The sockets as the agents or the operator name them.</param>
    public static async Task<IReadOnlyList<IPAddress>> ResolveAdminClientsAsync(
        HaProxyLayout layout,
        IEnumerable<HaProxySocket> sockets,
        CtlContext context
    )
    {
        List<IPAddress> members = [];
        var hosts = layout.Members.SelectMany(member => new[] { member.Api.Host, member.Server.Host }).Distinct();
        foreach (var host in hosts)
        {
            var addresses = await ResolveAsync(host, context);
            members.AddRange(addresses);
            if (addresses.Length == 0)
            {
                context.Log.Warning($"{host} cannot be resolved. Add its address to \"acl member\" by hand.");
                context.MarkFailed();
            }
        }

        // Loopback admits every user of the proxy's host, so it is listed only if an agent runs there too.
        var proxies = await Task.WhenAll(
            sockets.Where(socket => socket.Host is [_, ..]).Select(socket => ResolveAsync(socket.Host!, context))
        );
        if (
            proxies
                .SelectMany(addresses => addresses)
                .Any(proxy => IPAddress.IsLoopback(proxy) || members.Contains(proxy))
        )
        {
            context.Log.Warning(
                "HAProxy runs on a member's host, where a TCP admin socket admits every local user. Use a path such as /run/haproxy/admin.sock in haagent.haproxy.sockets."
            );
            members.AddRange(IPAddress.Loopback, IPAddress.IPv6Loopback);
        }

        // The copy has no IPv6 scope, which HAProxy does not accept.
        return [.. members.Select(address => new IPAddress(address.GetAddressBytes())).Distinct()];
    }

    /// <summary>Returns no address if the name cannot be resolved.</summary>
    private static async Task<IPAddress[]> ResolveAsync(string host, CtlContext context)
    {
        try
        {
            return await Dns.GetHostAddressesAsync(host, context.Cancellation)
                .WaitAsync(ResolveTimeout, context.Cancellation);
        }
        catch (Exception e) when (e is SocketException or TimeoutException or ArgumentException)
        {
            return [];
        }
    }
}
