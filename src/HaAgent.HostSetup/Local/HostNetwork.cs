using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace HaAgent.HostSetup.Local;

/// <summary>The addresses and the ports of this host.</summary>
internal static class HostNetwork
{
    public const int ApiPort = 8008;
    public const int EtcdPort = 2379;
    public const int EtcdPeerPort = 2380;
    public const int PostgresPort = 5432;

    /// <summary>Returns <c>HOST:PORT</c>, with brackets around an IPv6 address.</summary>
    public static string Join(string address, int port) => new IPEndPoint(IPAddress.Parse(address), port).ToString();

    public static bool IsLocal(string address) => ListAddresses().Contains(IPAddress.Parse(address));

    /// <summary>Returns the given address, or else the only one. An IPv4 address is preferred.</summary>
    /// <exception cref="SetupException">
    /// The choice is ambiguous, or the given address is not one of this host.
    /// </exception>
    public static string ChooseAddress(string? given)
    {
        var addresses = ListAddresses();
        var list = addresses.Count == 0 ? "only loopback addresses" : string.Join(", ", addresses);
        if (given is not null)
        {
            return IPAddress.TryParse(given.Trim(), out var parsed) && addresses.Contains(parsed)
                ? parsed.ToString()
                : throw new SetupException($"--address is '{given}', but this host has {list}.");
        }

        var preferred = addresses.FindAll(address => address.AddressFamily == AddressFamily.InterNetwork);
        var candidates = preferred.Count > 0 ? preferred : addresses;
        return candidates is [var only]
            ? only.ToString()
            : throw new SetupException($"This host has {list}. Name the address for the cluster with --address.");
    }

    /// <summary>Listens on a port, which shows that it is free, and lets another host test the firewall.</summary>
    /// <exception cref="SetupException">The port is in use.</exception>
    public static TcpListener Listen(string address, int port)
    {
        var listener = new TcpListener(IPAddress.Parse(address), port);
        try
        {
            listener.Start();
            return listener;
        }
        catch (SocketException e)
        {
            listener.Dispose();
            throw new SetupException(
                $"Port {port} of {address} is not free: {e.Message}. 'ss -ltnp' shows the program. Stop it."
            );
        }
    }

    /// <summary>Returns whether a program listens on the port, at this address or at all addresses.</summary>
    public static bool IsListening(string address, int port) =>
        IPGlobalProperties
            .GetIPGlobalProperties()
            .GetActiveTcpListeners()
            .Any(end =>
                end.Port == port && (end.Address.ToString() is "0.0.0.0" or "::" || $"{end.Address}" == address)
            );

    private static List<IPAddress> ListAddresses() =>
        [
            .. NetworkInterface
                .GetAllNetworkInterfaces()
                .Where(network => network.OperationalStatus != OperationalStatus.Down)
                .SelectMany(network => network.GetIPProperties().UnicastAddresses)
                .Select(unicast => unicast.Address)
                .Where(address => !IPAddress.IsLoopback(address) && !address.IsIPv6LinkLocal),
        ];
}
