using System.Net;
using HaAgent.Hosting.AgentProcess;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>Compares the address of a client with the hosts that members publish.</summary>
internal static class MemberHosts
{
    /// <summary>Returns whether the host of any of the URLs has an address that meets the condition.</summary>
    public static async ValueTask<bool> AnyAddressAsync(
        IEnumerable<string?> urls,
        Func<IPAddress, bool> condition,
        CancellationToken cancellationToken
    )
    {
        foreach (var text in urls)
        {
            if (
                Uri.TryCreate(text, UriKind.Absolute, out var url)
                && (await HostAddresses.ResolveAsync(url.Host, cancellationToken)).Any(condition)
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
    public static bool CanConnectFrom(IPAddress host, IPAddress source)
    {
        var isHostLocal = IPAddress.IsLoopback(host) || host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any);
        var isSourceLocal = source.Equals(IPAddress.Loopback) || source.Equals(IPAddress.IPv6Loopback);
        return host.Equals(source) || (isHostLocal && isSourceLocal);
    }
}
