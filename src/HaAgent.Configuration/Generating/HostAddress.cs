using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace HaAgent.Configuration.Generating;

/// <summary>The address at which other machines most likely reach this one.</summary>
internal static class HostAddress
{
    /// <returns>IPv4 where there is one, IPv6 in brackets; <see cref="Placeholder.Text"/> when this host has only itself to talk to.</returns>
    public static string Find(string hostName)
    {
        // Debian gives the host's own name a loopback address, at which nobody else reaches it.
        var address = Best(OfName(hostName)) ?? Best(OfInterfaces());
        return address is null ? Placeholder.Text
            : address.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{address}]"
            : address.ToString();
    }

    private static IPAddress? Best(IEnumerable<IPAddress> addresses) =>
        addresses
            .Where(address =>
                !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal && !address.Equals(IPAddress.Any)
            )
            .OrderBy(address => address.AddressFamily == AddressFamily.InterNetwork ? 0 : 1)
            .FirstOrDefault();

    private static IPAddress[] OfName(string hostName)
    {
        try
        {
            return Dns.GetHostAddresses(hostName);
        }
        catch (SocketException)
        {
            return []; // the name is not in DNS
        }
    }

    private static IEnumerable<IPAddress> OfInterfaces() =>
        NetworkInterface
            .GetAllNetworkInterfaces()
            .Where(network => network.OperationalStatus == OperationalStatus.Up)
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .Select(unicast => unicast.Address);
}
