using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using HaAgent.Model.Cluster;
using HaAgent.Platform.Linux;
using HaAgent.Platform.Network;

namespace HaAgent.Hosting.AgentProcess;

/// <summary>Resolves host names, with a timeout of two seconds, and recognizes the addresses of this host.</summary>
internal static class HostAddresses
{
    private static readonly TimeSpan DnsTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the addresses of a host name or an IP literal.</summary>
    /// <returns>An empty array if the name does not exist, or has not been resolved yet.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public static async Task<ImmutableArray<IPAddress>> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        var name = host.Trim().TrimStart('[').TrimEnd(']');
        var lookup = await HostResolver.Shared.ResolveAsync(name, DnsTimeout, cancellationToken);
        return [.. lookup.Addresses.Select(TcpSocket.Unmap).Distinct()];
    }

    /// <summary>Resolves the members' hosts in the background, because DNS may fail before they are needed.</summary>
    public static void Prefetch(IEnumerable<Member> members)
    {
        foreach (var text in members.SelectMany(member => (string?[])[member.ApiUrl, member.ConnUrl]))
        {
            if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url.HostNameType == UriHostNameType.Dns)
            {
                HostResolver.Shared.Prefetch(url.Host);
            }
        }
    }

    public static bool IsLocalAddress(IPAddress address) =>
        IPAddress.IsLoopback(address)
        || NetworkInterface
            .GetAllNetworkInterfaces()
            .Any(network => network.GetIPProperties().UnicastAddresses.Any(own => own.Address.Equals(address)));
}
