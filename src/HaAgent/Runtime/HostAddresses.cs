using System.Collections.Immutable;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace HaAgent.Runtime;

/// <summary>Resolves host names, with a timeout of two seconds, and recognizes the addresses of this host.</summary>
internal static class HostAddresses
{
    private static readonly TimeSpan DnsTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Returns the addresses of a host name or an IP literal.</summary>
    /// <returns>An empty array if the name does not resolve or the lookup times out.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="cancellationToken"/> was canceled.</exception>
    public static async Task<ImmutableArray<IPAddress>> ResolveAsync(
        string host,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        var name = host.Trim().TrimStart('[').TrimEnd(']');
        if (IPAddress.TryParse(name, out var literal))
        {
            return [Normalize(literal)];
        }

        try
        {
            var found = await Dns.GetHostAddressesAsync(name, cancellationToken)
                .WaitAsync(DnsTimeout, clock, cancellationToken);
            return [.. found.Select(Normalize).Distinct()];
        }
        catch (Exception e) when (e is SocketException or TimeoutException or ArgumentException)
        {
            return [];
        }
    }

    public static bool IsLocalAddress(IPAddress address) =>
        IPAddress.IsLoopback(address)
        || NetworkInterface
            .GetAllNetworkInterfaces()
            .Any(network => network.GetIPProperties().UnicastAddresses.Any(own => own.Address.Equals(address)));

    private static IPAddress Normalize(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
}
