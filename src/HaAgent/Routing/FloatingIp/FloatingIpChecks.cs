using System.ComponentModel;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Linux;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Platform;

namespace HaAgent.Routing.FloatingIp;

/// <summary>Describes what prevents this host from managing an address. The texts have no final period.</summary>
internal static class FloatingIpChecks
{
    /// <summary>Returns the error of <c>--validate-config</c> if the interface cannot have the address.</summary>
    public static ConfigurationException? FindError(FloatingIpOptions options) =>
        FindInterfaceProblem(options, Libc.if_nametoindex(options.Interface)) is { } problem
            ? new ConfigurationException(FloatingIpOptions.Section, value: null, problem + ".")
            : null;

    /// <summary>
    /// Returns the warnings of <c>--validate-config</c>. They are not errors, because a correct file can cause them:
    /// a shell lacks the capabilities of the service, and the host that answers for the address can be the primary.
    /// </summary>
    /// <param name="hasLocalPooler">Whether clients may connect to a pooler instead of PostgreSQL.</param>
    public static IEnumerable<string> GetWarnings(JsonObject root, FloatingIpOptions options, bool hasLocalPooler)
    {
        string?[] problems =
        [
            .. FindOwnerProblems(options),
            FindSubnetProblem(options),
            hasLocalPooler ? null : FindListenProblem(root, options),
        ];
        return problems.OfType<string>().Select(problem => $"{FloatingIpOptions.Section}: {problem}.");
    }

    /// <summary>Returns the first problem that the agent can find without sending a packet, or null.</summary>
    public static string? FindHostProblem(
        FloatingIpOptions options,
        int interfaceIndex,
        IEnumerable<AddressAssignment> assignments
    ) =>
        FindInterfaceProblem(options, interfaceIndex)
        ?? FindForeignAssignment(options, assignments)
        ?? FindMissingCapabilities();

    public static string DescribeConflict(FloatingIpOptions options, string otherOwner) =>
        $"another host with the MAC address {otherOwner} answers for {options.Address}";

    public static string DescribeError(FloatingIpOptions options, Exception error) =>
        $"{options.Address} cannot be managed on {options.Interface}: {error.Message}";

    private static string? FindInterfaceProblem(FloatingIpOptions options, int interfaceIndex)
    {
        if (interfaceIndex == 0)
        {
            return $"the interface {options.Interface} does not exist; correct haagent.floating_ip.interface";
        }

        var setting = $"/proc/sys/net/ipv6/conf/{options.Interface}/disable_ipv6";
        var isIPv6 = options.Address.AddressFamily == AddressFamily.InterNetworkV6;
        return isIPv6 && File.Exists(setting) && File.ReadAllText(setting).Trim() == "1"
            ? $"IPv6 is disabled on {options.Interface}; set the sysctl disable_ipv6 of that interface to 0"
            : null;
    }

    private static string? FindForeignAssignment(
        FloatingIpOptions options,
        IEnumerable<AddressAssignment> assignments
    ) =>
        assignments.Any(assignment => !assignment.IsFloating)
            ? $"another program has assigned {options.Address} to this host; remove it there, or choose an unused address"
            : null;

    private static string? FindMissingCapabilities() =>
        NetworkCapabilities.FindMissing() is [_, ..] missing
            ? $"this process lacks {string.Join(" and ", missing)}; "
                + "the systemd unit needs AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW"
            : null;

    private static string?[] FindOwnerProblems(FloatingIpOptions options)
    {
        try
        {
            return [FindForeignAssignment(options, KernelAddresses.Find(options.Address)), FindOtherOwner(options)];
        }
        catch (Win32Exception e)
        {
            return [DescribeError(options, e)];
        }
    }

    private static string? FindOtherOwner(FloatingIpOptions options)
    {
        if (FindMissingCapabilities() is { } problem)
        {
            return $"{problem}. A shell normally lacks them. Without them, this command cannot check whether "
                + "another host answers for the address (docs/configure/floating-ip.md)";
        }

        var index = Libc.if_nametoindex(options.Interface);
        var owner =
            index == 0 ? null : NeighborDiscovery.FindOtherOwner(options.Address, index, BoottimeTimeProvider.Instance);
        return owner is null
            ? null
            : DescribeConflict(options, owner) + ", which is correct only if that host is the primary";
    }

    private static string? FindSubnetProblem(FloatingIpOptions options)
    {
        var subnets = Array
            .Find(NetworkInterface.GetAllNetworkInterfaces(), candidate => candidate.Name == options.Interface)
            ?.GetIPProperties()
            .UnicastAddresses.Where(own => !own.Address.Equals(options.Address))
            .Select(own => new IPNetwork(own.Address, own.PrefixLength));
        return subnets is null || subnets.Any(subnet => subnet.Contains(options.Address))
            ? null
            : $"{options.Address} is in no subnet of the interface {options.Interface}, so clients may not reach it";
    }

    private static string? FindListenProblem(JsonObject root, FloatingIpOptions options)
    {
        var listen = ValueParsers.GetText((root["postgresql"] as JsonObject)?["listen"]);
        var hosts = (ValueParsers.ParseHostAndPort(listen, defaultPort: 0)?.Host ?? "").Split(',');
        var wildcard = options.Address.AddressFamily == AddressFamily.InterNetwork ? "0.0.0.0" : "::";
        return hosts.Select(host => host.Trim(' ', '[', ']')).Intersect(["*", wildcard]).Any()
            ? null
            : $"PostgreSQL will not listen on {options.Address}; use \"*\" as the host in postgresql.listen";
    }
}
