using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;

namespace HaAgent.Configuration.Options;

/// <summary>One address of the section <c>haagent.floating_ip</c>, and the interface that gets it.</summary>
public sealed record FloatingIpOptions(IPAddress Address, string Interface)
{
    public const string Section = "haagent.floating_ip";

    private const string AddressSetting = Section + ".address";
    private const string InterfaceSetting = Section + ".interface";
    private const int MaxInterfaceNameBytes = 15;

    /// <summary>Returns one element for each configured address, or none if the section is absent.</summary>
    /// <exception cref="ConfigurationException">A setting is missing, invalid.</exception>
    public static ImmutableArray<FloatingIpOptions> Read(JsonObject root)
    {
        var node = (root["haagent"] as JsonObject)?["floating_ip"];
        if (node is null)
        {
            return [];
        }

        if (node is not JsonObject section)
        {
            throw new ConfigurationException(
                Section,
                TextualForm.Format(node),
                "must be a section with address and interface."
            );
        }

        var addresses = ReadAddresses(section["address"]);
        addresses.ForEach(address => RejectMemberAddress(root, address));
        var interfaceName = ReadInterface(section["interface"]);
        return [.. addresses.Select(address => new FloatingIpOptions(address, interfaceName))];
    }

    private static List<IPAddress> ReadAddresses(JsonNode? node) =>
        node switch
        {
            null or JsonArray { Count: 0 } => throw new ConfigurationException(
                AddressSetting,
                value: null,
                "is missing. Set it to an unused IP address in the subnet of the members."
            ),
            JsonArray list => [.. list.Select(ReadAddress).Distinct()],
            _ => [ReadAddress(node)],
        };

    private static IPAddress ReadAddress(JsonNode? node)
    {
        var text = TextualForm.Format(node);
        if (Parse(text) is not { } address)
        {
            throw new ConfigurationException(
                AddressSetting,
                text,
                "must be an IP address, such as 10.0.0.100 or \"2001:db8::100\", or a list of addresses."
            );
        }

        return IsAssignable(address)
            ? address
            : throw new ConfigurationException(
                AddressSetting,
                text,
                "cannot move between hosts. Use a unicast address in the subnet of the members."
            );
    }

    /// <summary>Parses an address. A prefix length is accepted, because other tools require one.</summary>
    private static IPAddress? Parse(string text)
    {
        var parts = text.Split('/', 2);
        if (parts[0].AsSpan().ContainsAny('[', '%') || !IPAddress.TryParse(parts[0], out var address))
        {
            return null;
        }

        // IPAddress also accepts forms such as 10.1 and 010.0.0.1, which are more likely to be typing errors.
        var isIPv4 = address.AddressFamily == AddressFamily.InterNetwork;
        var maxPrefixLength = isIPv4 ? 32 : 128;
        var isPrefixValid = parts is [_] || (byte.TryParse(parts[1], out var length) && length <= maxPrefixLength);
        return isPrefixValid && (!isIPv4 || address.ToString() == parts[0]) ? address : null;
    }

    private static bool IsAssignable(IPAddress address) =>
        address.AddressFamily == AddressFamily.InterNetwork
            ? address.GetAddressBytes()[0] is not (0 or 127 or >= 224)
            : address.GetAddressBytes()[0] is not (0 or 0xff) && !address.IsIPv6LinkLocal;

    private static void RejectMemberAddress(JsonObject root, IPAddress address)
    {
        foreach (var name in (string[])["postgresql", "restapi"])
        {
            var text = ValueParsers.GetText((root[name] as JsonObject)?["connect_address"]) ?? "";
            if (IPEndPoint.TryParse(text, out var endpoint) && endpoint.Address.Equals(address))
            {
                throw new ConfigurationException(
                    AddressSetting,
                    address.ToString(),
                    $"is also in {name}.connect_address, which must always reach this member. Use two different addresses."
                );
            }
        }
    }

    private static string ReadInterface(JsonNode? node)
    {
        var text = node is null ? null : TextualForm.Format(node);
        var name = node is JsonValue ? TextualForm.Format(node) : "";
        var isValid =
            Encoding.UTF8.GetByteCount(name) is > 0 and <= MaxInterfaceNameBytes
            && !name.Any(character => character is '/' or ':' or <= ' ');
        return isValid
            ? name
            : throw new ConfigurationException(
                InterfaceSetting,
                text,
                "must be the name of a network interface, such as eth0. \"ip link\" lists the names."
            );
    }
}
