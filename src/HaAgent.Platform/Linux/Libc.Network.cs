using System.Runtime.InteropServices;

namespace HaAgent.Platform.Linux;

public static unsafe partial class Libc
{
    // Arguments of socket(2) and setsockopt(2).
    public const byte AF_INET = 2;
    public const byte AF_INET6 = 10;
    public const byte AF_NETLINK = 16;
    public const byte AF_PACKET = 17;
    public const int SOCK_STREAM = 1;
    public const int SOCK_RAW = 3;
    public const byte IPPROTO_TCP = 6;
    public const byte IPPROTO_ICMPV6 = 58;
    public const int SOL_SOCKET = 1;
    public const int SO_ERROR = 4;
    public const int SO_LINGER = 13;
    public const int SO_ATTACH_FILTER = 26;
    public const int TCP_QUICKACK = 12;

    // Errors of connect(2).
    public const int ENETUNREACH = 101;
    public const int ECONNRESET = 104;
    public const int ECONNREFUSED = 111;
    public const int EHOSTDOWN = 112;
    public const int EHOSTUNREACH = 113;
    public const int EINPROGRESS = 115;

    // The Ethernet hardware type and protocols; see packet(7).
    public const ushort ARPHRD_ETHER = 1;
    public const ushort ETH_P_IP = 0x800;
    public const ushort ETH_P_ARP = 0x806;
    public const ushort ETH_P_IPV6 = 0x86DD;

    // Families, message types and flags of netlink(7).
    public const int NETLINK_ROUTE = 0;
    public const int NETLINK_SOCK_DIAG = 4;
    public const ushort NLMSG_ERROR = 2;
    public const ushort NLMSG_DONE = 3;
    public const ushort NLM_F_REQUEST = 0x1;
    public const ushort NLM_F_ACK = 0x4;
    public const ushort NLM_F_REPLACE = 0x100;
    public const ushort NLM_F_DUMP = 0x300;
    public const ushort NLM_F_CREATE = 0x400;

    // Message types, attributes and flags for addresses; see rtnetlink(7).
    public const ushort RTM_NEWADDR = 20;
    public const ushort RTM_DELADDR = 21;
    public const ushort RTM_GETADDR = 22;
    public const ushort IFA_ADDRESS = 1;
    public const ushort IFA_LOCAL = 2;
    public const ushort IFA_CACHEINFO = 6;
    public const ushort IFA_FLAGS = 8;
    public const uint IFA_F_NODAD = 0x2;
    public const uint IFA_F_DEPRECATED = 0x20;
    public const uint IFA_F_PERMANENT = 0x80;
    public const uint IFA_F_NOPREFIXROUTE = 0x200;

    // Message types and socket states of sock_diag(7).
    public const ushort SOCK_DIAG_BY_FAMILY = 20;
    public const ushort SOCK_DESTROY = 21;
    public const int TCP_TIME_WAIT = 6;
    public const int TCP_CLOSE = 7;
    public const int TCP_LISTEN = 10;

    /// <summary>Creates a socket and returns its descriptor, or -1. See socket(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int socket(int family, int type, int protocol);

    /// <summary>Assigns an address to a socket. See bind(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int bind(int descriptor, ReadOnlySpan<byte> address, int size);

    /// <summary>Reads the address of a socket. See getsockname(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int getsockname(int descriptor, Span<byte> address, ref int size);

    /// <summary>Connects a socket to an address. See connect(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int connect(int descriptor, ReadOnlySpan<byte> address, int size);

    /// <summary>Reads an integer option of a socket. See getsockopt(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int getsockopt(int descriptor, int level, int option, out int value, ref int size);

    /// <summary>Sets an option of a socket. See setsockopt(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial int setsockopt(int descriptor, int level, int option, void* value, int size);

    /// <summary>Sends a message and returns its size, or -1. See send(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint send(int descriptor, ReadOnlySpan<byte> message, nint size, int flags = 0);

    /// <summary>Receives a message and returns its size, or -1. See recv(2).</summary>
    [LibraryImport(LibraryName, SetLastError = true)]
    public static partial nint recv(int descriptor, Span<byte> buffer, nint size, int flags = 0);

    /// <summary>Returns the index of a network interface, or 0. See if_nametoindex(3).</summary>
    [LibraryImport(LibraryName, SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int if_nametoindex(string name);
}
