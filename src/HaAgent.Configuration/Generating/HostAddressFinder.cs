using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using HaAgent.Configuration.Local;

namespace HaAgent.Configuration.Generating;

/// <summary>Finds the address at which other hosts are most likely to reach this one.</summary>
internal static class HostAddressFinder
{
    /// <summary>
    /// Returns the address that the host name resolves to, or else the address of a network interface. IPv4 is
    /// preferred, and an IPv6 address is returned in brackets. Returns <see cref="Placeholder.Text"/> if the host has
    /// only loopback and IPv6 link-local addresses.
    /// </summary>
    public static string Find(string hostName)
    {
        // Debian maps the host name to a loopback address, so fall back to the network interfaces.
        var address = SelectBest(Resolve(hostName)) ?? SelectBest(GetInterfaceAddresses());
        return address switch
        {
            null => Placeholder.Text,
            { AddressFamily: AddressFamily.InterNetworkV6 } => $"[{address}]",
            _ => address.ToString(),
        };
    }

    private static IPAddress? SelectBest(IEnumerable<IPAddress> addresses) =>
        addresses
            .Where(address =>
                !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && !address.Equals(IPAddress.Any)
            )
            .OrderBy(address => address.AddressFamily == AddressFamily.InterNetwork ? 0 : 1)
            .FirstOrDefault();

    private static IPAddress[] Resolve(string hostName)
    {
        try
        {
            return Dns.GetHostAddresses(hostName);
        }
        catch (SocketException)
        {
            return []; // The name cannot be resolved.
        }
    }

    private static IEnumerable<IPAddress> GetInterfaceAddresses() =>
        NetworkInterface
            .GetAllNetworkInterfaces()
            .Where(network => network.OperationalStatus == OperationalStatus.Up)
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address);
}
