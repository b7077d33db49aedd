using System.Buffers.Binary;
using HaAgent.Platform.Linux;

namespace HaAgent.Features.Routing.FloatingIp;

/// <summary>Builds and parses the frames that accompany a move of the address.</summary>
/// <remarks>An IP address is an array of 4 or 16 bytes.</remarks>
internal static class EthernetFrames
{
    private const int EthernetHeaderSize = 14;
    private const int IPv4HeaderSize = 20;
    private const int IPv6HeaderSize = 40;
    private const int TcpHeaderSize = 20;
    private const int IcmpV6Offset = EthernetHeaderSize + IPv6HeaderSize;

    /// <summary>Neighbor discovery requires this hop limit.</summary>
    private const byte HopLimit = 255;

    private const byte NeighborSolicitation = 135;
    private const byte NeighborAdvertisement = 136;
    private const byte OverrideFlag = 0x20;

    private const byte TcpSyn = 0x02;
    private const byte TcpReset = 0x04;
    private const byte TcpAck = 0x10;

    private static ReadOnlySpan<byte> BroadcastMac => [0xff, 0xff, 0xff, 0xff, 0xff, 0xff];

    /// <summary>Selects ARP packets from the address, or neighbor discovery messages about it.</summary>
    public static FrameFilter SelectNeighborMessages(byte[] address) =>
        IsIPv4(address)
            ? new(Libc.ETH_P_ARP, EthernetHeaderSize + 14, address)
            : new(Libc.ETH_P_IPV6, IcmpV6Offset + 8, address);

    /// <summary>Selects the IP packets whose destination is the address.</summary>
    public static FrameFilter SelectPacketsTo(byte[] address) =>
        IsIPv4(address)
            ? new(Libc.ETH_P_IP, EthernetHeaderSize + 16, address)
            : new(Libc.ETH_P_IPV6, EthernetHeaderSize + 24, address);

    /// <summary>Builds an ARP probe (RFC 5227), or a solicitation for duplicate address detection (RFC 4862).</summary>
    public static byte[] CreateProbe(byte[] mac, byte[] address)
    {
        if (IsIPv4(address))
        {
            return CreateArpRequest(mac, sender: new byte[4], target: address);
        }

        byte[] solicitedNodeGroup = [0xff, 0x02, .. new byte[9], 0x01, 0xff, .. address[13..]];
        return CreateIcmpV6(mac, new byte[16], solicitedNodeGroup, [NeighborSolicitation, .. new byte[7], .. address]);
    }

    /// <summary>Builds a gratuitous ARP request, or an unsolicited neighbor advertisement (RFC 4861).</summary>
    public static byte[] CreateAnnouncement(byte[] mac, byte[] address)
    {
        if (IsIPv4(address))
        {
            return CreateArpRequest(mac, sender: address, target: address);
        }

        byte[] allNodesGroup = [0xff, 0x02, .. new byte[13], 0x01];
        byte[] targetMacOption = [2, 1, .. mac];
        byte[] message = [NeighborAdvertisement, 0, 0, 0, OverrideFlag, 0, 0, 0, .. address, .. targetMacOption];
        return CreateIcmpV6(mac, address, allNodesGroup, message);
    }

    /// <summary>Returns the MAC address of the host that uses the address, or null if the frame shows none.</summary>
    /// <param name="frame">A frame that <see cref="SelectNeighborMessages"/> has selected.</param>
    public static byte[]? FindOwner(byte[] frame)
    {
        var isProof =
            GetProtocol(frame) == Libc.ETH_P_ARP
            || (frame[EthernetHeaderSize + 6] == Libc.IPPROTO_ICMPV6 && frame[IcmpV6Offset] == NeighborAdvertisement);
        return isProof ? frame[6..12] : null;
    }

    /// <summary>Builds the reset with which a closed port responds to a TCP segment (RFC 9293, 3.10.7.1).</summary>
    /// <param name="frame">A frame that <see cref="SelectPacketsTo"/> has selected.</param>
    /// <returns>Null if the frame is not a TCP segment for this interface, or is itself a reset.</returns>
    public static byte[]? CreateReset(byte[] mac, byte[] frame)
    {
        var isIPv4 = GetProtocol(frame) == Libc.ETH_P_IP;
        var packet = frame[EthernetHeaderSize..];
        var segment = FindTcpSegment(packet, isIPv4);
        if (!frame.AsSpan().StartsWith(mac) || segment.Length < TcpHeaderSize || (segment[13] & TcpReset) != 0)
        {
            return null;
        }

        byte[] reset = [.. segment[2..4], .. segment[..2], .. new byte[TcpHeaderSize - 4]];
        reset[12] = (TcpHeaderSize / 4) << 4;
        if ((segment[13] & TcpAck) != 0)
        {
            segment[8..12].CopyTo(reset.AsSpan(4));
            reset[13] = TcpReset;
        }
        else if ((segment[13] & TcpSyn) != 0)
        {
            var sequenceNumber = BinaryPrimitives.ReadUInt32BigEndian(segment[4..]);
            BinaryPrimitives.WriteUInt32BigEndian(reset.AsSpan(8), unchecked(sequenceNumber + 1));
            reset[13] = TcpReset | TcpAck;
        }
        else
        {
            return null;
        }

        var (client, local) = isIPv4 ? (packet[12..16], packet[16..20]) : (packet[8..24], packet[24..40]);
        return [.. frame[6..12], .. mac, .. CreatePacket(local, client, Libc.IPPROTO_TCP, reset, checksumOffset: 16)];
    }

    private static ReadOnlySpan<byte> FindTcpSegment(byte[] packet, bool isIPv4)
    {
        if (!isIPv4)
        {
            return packet[6] == Libc.IPPROTO_TCP ? packet.AsSpan(IPv6HeaderSize) : [];
        }

        var headerSize = (packet[0] & 0xf) * 4;
        var isFirstFragment = (BinaryPrimitives.ReadUInt16BigEndian(packet.AsSpan(6)) & 0x1fff) == 0;
        var isTcp = packet[9] == Libc.IPPROTO_TCP && isFirstFragment;
        return isTcp && headerSize >= IPv4HeaderSize && headerSize < packet.Length ? packet.AsSpan(headerSize) : [];
    }

    private static byte[] CreateArpRequest(byte[] mac, byte[] sender, byte[] target)
    {
        // The header has the hardware type, the protocol, the sizes of both kinds of address, and the operation.
        byte[] header = [.. Encode(Libc.ARPHRD_ETHER), .. Encode(Libc.ETH_P_IP), 6, 4, .. Encode(1)];
        byte[] request = [.. header, .. mac, .. sender, .. new byte[6], .. target];
        return [.. BroadcastMac, .. mac, .. Encode(Libc.ETH_P_ARP), .. request];
    }

    private static byte[] CreateIcmpV6(byte[] mac, byte[] source, byte[] group, byte[] message)
    {
        byte[] groupMac = [0x33, 0x33, .. group[12..]];
        return [.. groupMac, .. mac, .. CreatePacket(source, group, Libc.IPPROTO_ICMPV6, message, checksumOffset: 2)];
    }

    /// <summary>Returns the EtherType, the IP header, and the payload with its checksum.</summary>
    private static byte[] CreatePacket(
        byte[] source,
        byte[] destination,
        byte protocol,
        byte[] payload,
        int checksumOffset
    )
    {
        // The pseudo-headers of IPv4 and IPv6 differ only in the order of the words, which does not affect the sum.
        byte[] addresses = [.. source, .. destination];
        GetChecksum([.. addresses, 0, protocol, .. Encode(payload.Length), .. payload]).CopyTo(payload, checksumOffset);
        if (!IsIPv4(source))
        {
            byte[] ipv6Header = [0x60, 0, 0, 0, .. Encode(payload.Length), protocol, HopLimit, .. addresses];
            return [.. Encode(Libc.ETH_P_IPV6), .. ipv6Header, .. payload];
        }

        var length = Encode(IPv4HeaderSize + payload.Length);
        byte[] ipv4Header = [0x45, 0, .. length, 0, 0, 0, 0, HopLimit, protocol, 0, 0, .. addresses];
        GetChecksum(ipv4Header).CopyTo(ipv4Header, 10);
        return [.. Encode(Libc.ETH_P_IP), .. ipv4Header, .. payload];
    }

    /// <summary>Computes the Internet checksum (RFC 1071) of an even number of bytes.</summary>
    private static byte[] GetChecksum(byte[] data)
    {
        var sum = data.Chunk(2).Sum(word => BinaryPrimitives.ReadUInt16BigEndian(word));
        while (sum > ushort.MaxValue)
        {
            sum = (sum & ushort.MaxValue) + (sum >> 16);
        }

        return Encode(~sum);
    }

    private static byte[] Encode(int word) => [(byte)(word >> 8), (byte)word];

    private static ushort GetProtocol(byte[] frame) => BinaryPrimitives.ReadUInt16BigEndian(frame.AsSpan(12));

    private static bool IsIPv4(byte[] address) => address.Length == 4;
}
