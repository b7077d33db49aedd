using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace HaAgent.Testing.Consul;

/// <summary>Sends real DNS queries to a Consul agent.</summary>
/// <remarks>RFC 1035, section 4, and RFC 2782.</remarks>
public static class ConsulDns
{
    private const int HeaderLength = 12;
    private const byte SrvType = 33;
    private const byte CompressionMark = 0xC0;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Returns the sorted ports in the SRV records of a name; empty if the name does not exist.</summary>
    public static async Task<int[]> ResolvePortsAsync(this ConsulServer agent, string name)
    {
        byte[] header = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0];
        var labels = name.Split('.').SelectMany(label => Encoding.ASCII.GetBytes(label).Prepend((byte)label.Length));
        byte[] query = [.. header, .. labels, 0, 0, SrvType, 0, 1];

        using var timeout = new CancellationTokenSource(Timeout);
        using var socket = new UdpClient();
        var server = new IPEndPoint(IPAddress.Parse(new Uri(agent.ClientUrl).Host), agent.DnsPort);
        await socket.SendAsync(query, server, timeout.Token);
        return ParsePorts((await socket.ReceiveAsync(timeout.Token)).Buffer, query.Length);
    }

    /// <summary>Allows DNS queries under ACLs. The Consul agent answers them with the anonymous token.</summary>
    public static async Task AllowDnsAsync(this ConsulServers servers)
    {
        const string Policy = """
            {"Name": "dns", "Rules": "node_prefix \"\" { policy = \"read\" } service_prefix \"\" { policy = \"read\" }"}
            """;
        await servers.Api.PutAsync("acl/policy", Policy);
        await servers.Api.PutAsync(
            "acl/token/00000000-0000-0000-0000-000000000002",
            """{"Policies": [{"Name": "dns"}]}"""
        );
    }

    /// <param name="offset">The position of the first answer. The response repeats the question before it.</param>
    private static int[] ParsePorts(byte[] response, int offset)
    {
        var ports = new int[ReadUInt16(response, HeaderLength - 6)];
        for (var i = 0; i < ports.Length; i++)
        {
            while (response[offset] is > 0 and < CompressionMark)
            {
                offset += response[offset] + 1;
            }

            // The name is followed by the type, the class, the TTL, the length of the data, and the data. The data
            // begins with the priority, the weight and the port.
            offset += response[offset] == 0 ? 1 : 2;
            ports[i] = ReadUInt16(response, offset + 14);
            offset += 10 + ReadUInt16(response, offset + 8);
        }

        return [.. ports.Order()];
    }

    private static int ReadUInt16(byte[] bytes, int offset) =>
        BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(offset));
}
