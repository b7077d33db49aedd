using System.Net;
using HaAgent.Model.Cluster;
using HaAgent.Platform;

namespace HaAgent.Rest.AccessControl;

/// <summary>Compares the address of a client with the hosts that members publish.</summary>
internal static class MemberHosts
{
    public static async ValueTask<bool> IsMemberAddressAsync(
        IPAddress address,
        ClusterState cluster,
        CancellationToken cancellationToken
    )
    {
        foreach (var member in cluster.Members)
        {
            if (
                Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url)
                && (await HostAddresses.ResolveAsync(url.Host, cancellationToken)).Contains(address)
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether <paramref name="source"/> matches the host in any of the URLs. See
    /// <see cref="CanConnectFrom"/>.
    /// </summary>
    public static async ValueTask<bool> MatchesAnyHostAsync(
        IPAddress? source,
        IEnumerable<string> urls,
        CancellationToken cancellationToken
    )
    {
        foreach (var text in urls)
        {
            if (
                source is not null
                && Uri.TryCreate(text, UriKind.Absolute, out var url)
                && (await HostAddresses.ResolveAsync(url.Host, cancellationToken)).Any(host =>
                    CanConnectFrom(host, source)
                )
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a member that publishes the address <paramref name="host"/> can connect from <paramref name="source"/>.
    /// Normally the two must be equal. But a member that publishes a local address such as 127.0.1.1 or 0.0.0.0 runs on
    /// this host and connects from 127.0.0.1 or ::1.
    /// </summary>
    private static bool CanConnectFrom(IPAddress host, IPAddress source)
    {
        var isHostLocal = IPAddress.IsLoopback(host) || host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any);
        var isSourceLocal = source.Equals(IPAddress.Loopback) || source.Equals(IPAddress.IPv6Loopback);
        return host.Equals(source) || (isHostLocal && isSourceLocal);
    }
}
