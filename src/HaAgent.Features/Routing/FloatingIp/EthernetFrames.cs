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

    // The offsets of fields within the Ethernet header, which begins with the destination.
    private const int SourceMacOffset = 6;
    private const int EtherTypeOffset = 12;

    // The offsets of fields within an ARP packet, an IP header or an ICMPv6 message.
    private const int ArpSenderOffset = 14;
    private const int IPv4FragmentOffset = 6;
    private const int IPv4ProtocolOffset = 9;
    private const int IPv4ChecksumOffset = 10;
    private const int IPv4SourceOffset = 12;
    private const int IPv4DestinationOffset = 16;
    private const int IPv6NextHeaderOffset = 6;
    private const int IPv6SourceOffset = 8;
    private const int IPv6DestinationOffset = 24;
    private const int NeighborTargetOffset = 8;

    // The offsets of fields within the TCP header, which begins with the source port and the destination port.
    private const int TcpSequenceOffset = 4;
    private const int TcpAcknowledgmentOffset = 8;
    private const int TcpHeaderSizeOffset = 12;
    private const int TcpFlagsOffset = 13;

    /// <summary>Selects the position of an IPv4 fragment, without the flags in the same word.</summary>
    private const int FragmentPositionMask = 0x1fff;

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
            ? new(Libc.ETH_P_ARP, EthernetHeaderSize + ArpSenderOffset, address)
            : new(Libc.ETH_P_IPV6, IcmpV6Offset + NeighborTargetOffset, address);

    /// <summary>Selects the IP packets whose destination is the address.</summary>
    public static FrameFilter SelectPacketsTo(byte[] address) =>
        IsIPv4(address)
            ? new(Libc.ETH_P_IP, EthernetHeaderSize + IPv4DestinationOffset, address)
            : new(Libc.ETH_P_IPV6, EthernetHeaderSize + IPv6DestinationOffset, address);

    /// <summary>Builds an ARP probe (RFC 5227), or a solicitation for duplicate address detection (RFC 4862).</summary>
    public static byte[] CreateProbe(byte[] mac, byte[] address)
    {
        if (IsIPv4(address))
        {
            return CreateArpRequest(mac, sender: new byte[4], target: address);
        }

        // The group is ff02::1:ff00:0 with the last three bytes of the address. The source is the unspecified address.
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
        // A solicitation proves nothing, because any host may ask for the address.
        var isProof =
            GetProtocol(frame) == Libc.ETH_P_ARP
            || (
                frame[EthernetHeaderSize + IPv6NextHeaderOffset] == Libc.IPPROTO_ICMPV6
                && frame[IcmpV6Offset] == NeighborAdvertisement
            );
        return isProof ? GetSourceMac(frame) : null;
    }

    /// <summary>Builds the reset with which a closed port responds to a TCP segment (RFC 9293, 3.10.7.1).</summary>
    /// <param name="frame">A frame that <see cref="SelectPacketsTo"/> has selected.</param>
    /// <returns>Null if the frame is not a TCP segment for this interface, or is itself a reset.</returns>
    public static byte[]? CreateReset(byte[] mac, byte[] frame)
    {
        var isIPv4 = GetProtocol(frame) == Libc.ETH_P_IP;
        var packet = frame[EthernetHeaderSize..];
        var segment = FindTcpSegment(packet, isIPv4);
        if (
            !frame.AsSpan().StartsWith(mac)
            || segment.Length < TcpHeaderSize
            || (segment[TcpFlagsOffset] & TcpReset) != 0
        )
        {
            return null;
        }

        // Swap the ports. The size of the header is in words, in the upper half of its byte.
        byte[] reset = [.. segment[2..4], .. segment[..2], .. new byte[TcpHeaderSize - 4]];
        reset[TcpHeaderSizeOffset] = (TcpHeaderSize / 4) << 4;

        // The client ignores a reset unless its numbers match the segment.
        if ((segment[TcpFlagsOffset] & TcpAck) != 0)
        {
            segment.Slice(TcpAcknowledgmentOffset, sizeof(uint)).CopyTo(reset.AsSpan(TcpSequenceOffset));
            reset[TcpFlagsOffset] = TcpReset;
        }
        else if ((segment[TcpFlagsOffset] & TcpSyn) != 0)
        {
            var sequenceNumber = BinaryPrimitives.ReadUInt32BigEndian(segment[TcpSequenceOffset..]);
            BinaryPrimitives.WriteUInt32BigEndian(reset.AsSpan(TcpAcknowledgmentOffset), unchecked(sequenceNumber + 1));
            reset[TcpFlagsOffset] = TcpReset | TcpAck;
        }
        else
        {
            return null;
        }

        var client = isIPv4
            ? packet[IPv4SourceOffset..IPv4DestinationOffset]
            : packet[IPv6SourceOffset..IPv6DestinationOffset];
        var local = isIPv4
            ? packet[IPv4DestinationOffset..IPv4HeaderSize]
            : packet[IPv6DestinationOffset..IPv6HeaderSize];
        return
        [
            .. GetSourceMac(frame),
            .. mac,
            .. CreatePacket(local, client, Libc.IPPROTO_TCP, reset, checksumOffset: 16),
        ];
    }

    private static ReadOnlySpan<byte> FindTcpSegment(byte[] packet, bool isIPv4)
    {
        if (!isIPv4)
        {
            return packet[IPv6NextHeaderOffset] == Libc.IPPROTO_TCP ? packet.AsSpan(IPv6HeaderSize) : [];
        }

        // The lower half of the first byte is the size of the header in words. Only the first fragment has a TCP
        // header.
        var headerSize = (packet[0] & 0xf) * 4;
        var isFirstFragment =
            (BinaryPrimitives.ReadUInt16BigEndian(packet.AsSpan(IPv4FragmentOffset)) & FragmentPositionMask) == 0;
        var isTcp = packet[IPv4ProtocolOffset] == Libc.IPPROTO_TCP && isFirstFragment;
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
        // RFC 2464, section 7, maps a multicast group to this MAC address.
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
        GetChecksum(ipv4Header).CopyTo(ipv4Header, IPv4ChecksumOffset);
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

    private static byte[] Encode(int word)
    {
        var bytes = new byte[sizeof(ushort)];
        BinaryPrimitives.WriteUInt16BigEndian(bytes, unchecked((ushort)word));
        return bytes;
    }

    private static ushort GetProtocol(byte[] frame) =>
        BinaryPrimitives.ReadUInt16BigEndian(frame.AsSpan(EtherTypeOffset));

    private static byte[] GetSourceMac(byte[] frame) => frame[SourceMacOffset..EtherTypeOffset];

    private static bool IsIPv4(byte[] address) => address.Length == 4;
}
