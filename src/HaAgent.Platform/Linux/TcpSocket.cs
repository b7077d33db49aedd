using System.Globalization;
using System.Net;

namespace HaAgent.Platform.Linux;

/// <summary>A TCP socket of any process in this network namespace.</summary>
/// <param name="Owner">The ID of the user that created the socket; null if its process has closed it.</param>
/// <param name="IsRetransmitting">Whether the peer has left a packet or a keepalive probe unacknowledged.</param>
/// <remarks>See Documentation/networking/proc_net_tcp.rst in Linux.</remarks>
public sealed record TcpSocket(
    IPEndPoint Local,
    IPEndPoint Remote,
    bool IsEstablished,
    uint? Owner,
    bool IsRetransmitting
)
{
    private const int LocalColumn = 1;
    private const int RemoteColumn = 2;
    private const int StateColumn = 3;
    private const int RetransmissionsColumn = 6;
    private const int OwnerColumn = 7;
    private const int UnansweredProbesColumn = 8;
    private const int InodeColumn = 9;

    private static readonly string[] Tables = ["/proc/self/net/tcp", "/proc/self/net/tcp6"];

    /// <summary>Lists the sockets that are connected to a port. That takes milliseconds.</summary>
    /// <returns>A lazy sequence, in which IPv4-mapped addresses are converted to IPv4.</returns>
    /// <exception cref="IOException">A table cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">A table may not be read.</exception>
    public static IEnumerable<TcpSocket> ListConnectedTo(int port)
    {
        var portText = $":{port:X4} ";
        return Tables
            .Where(File.Exists)
            .SelectMany(File.ReadLines)
            .Where(line => line.Contains(portText, StringComparison.Ordinal))
            .Select(line => Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
            .Where(socket => socket.Remote.Port == port);
    }

    /// <summary>Converts an IPv4-mapped address, as a dual-stack socket reports it, to IPv4.</summary>
    public static IPAddress Unmap(IPAddress address) => address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;

    /// <summary>Like <see cref="Unmap"/>, and removes an IPv6 zone.</summary>
    public static IPEndPoint Normalize(IPEndPoint endpoint) =>
        new(new IPAddress(Unmap(endpoint.Address).GetAddressBytes()), endpoint.Port);

    // The kernel shows root as the owner of a closed socket, which only its inode number distinguishes.
    private static TcpSocket Parse(string[] fields) =>
        new(
            ParseEndpoint(fields[LocalColumn]),
            ParseEndpoint(fields[RemoteColumn]),
            IsEstablished: fields[StateColumn] == "01",
            Owner: fields[InodeColumn] == "0" ? null : uint.Parse(fields[OwnerColumn], CultureInfo.InvariantCulture),
            IsRetransmitting: fields[RetransmissionsColumn] != "00000000" || fields[UnansweredProbesColumn] != "0"
        );

    /// <remarks>The address is a series of 32-bit numbers in the byte order of the host.</remarks>
    private static IPEndPoint ParseEndpoint(string text)
    {
        var parts = text.Split(':');
        var bytes = parts[0].Chunk(8).SelectMany(digits => BitConverter.GetBytes(Convert.ToUInt32(new(digits), 16)));
        return Normalize(new(new IPAddress(bytes.ToArray()), Convert.ToInt32(parts[1], 16)));
    }
}
