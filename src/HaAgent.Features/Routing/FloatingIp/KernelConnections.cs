using System.ComponentModel;
using System.Net;
using HaAgent.Platform.Linux;

namespace HaAgent.Features.Routing.FloatingIp;

/// <summary>Aborts TCP connections of any process on this host, as <c>ss --kill</c> does; see sock_diag(7).</summary>
internal static class KernelConnections
{
    // struct inet_diag_msg contains a struct inet_diag_sockid, in which the local address follows the two ports.
    private const int SocketIdOffset = 4;
    private const int SocketIdSize = 48;
    private const int LocalAddressOffset = SocketIdOffset + 4;

    private const int ConnectionStates = ~((1 << Libc.TCP_LISTEN) | (1 << Libc.TCP_TIME_WAIT) | (1 << Libc.TCP_CLOSE));

    /// <summary>Resets the connections with the given local address, and returns their number.</summary>
    /// <exception cref="Win32Exception">The kernel cannot list or abort connections.</exception>
    public static int Reset(IPAddress address)
    {
        using var netlink = new NetlinkSocket(Libc.NETLINK_SOCK_DIAG);

        // A socket that listens for both protocols reports its IPv4 connections with IPv4-mapped IPv6 addresses.
        var count = Reset(netlink, Libc.AF_INET6, address.MapToIPv6().GetAddressBytes());
        return address.GetAddressBytes() is { Length: 4 } ipv4 ? count + Reset(netlink, Libc.AF_INET, ipv4) : count;
    }

    private static int Reset(NetlinkSocket netlink, byte family, byte[] address) =>
        netlink
            .Request(Libc.SOCK_DIAG_BY_FAMILY, Libc.NLM_F_DUMP, EncodeRequest(family, new byte[SocketIdSize]))
            .Where(message => message.AsSpan(LocalAddressOffset).StartsWith(address))
            .Count(message => TryAbort(netlink, EncodeRequest(family, message.AsSpan(SocketIdOffset, SocketIdSize))));

    private static bool TryAbort(NetlinkSocket netlink, byte[] request)
    {
        try
        {
            netlink.Request(Libc.SOCK_DESTROY, Libc.NLM_F_ACK, request);
            return true;
        }
        catch (Win32Exception e) when (e.NativeErrorCode is Libc.ENOENT or Libc.ESTALE)
        {
            return false; // The connection has ended since it was listed.
        }
    }

    /// <summary>Encodes a <c>struct inet_diag_req_v2</c>.</summary>
    private static byte[] EncodeRequest(byte family, ReadOnlySpan<byte> socketId) =>
        [family, Libc.IPPROTO_TCP, 0, 0, .. BitConverter.GetBytes(ConnectionStates), .. socketId];
}
