using System.ComponentModel;
using System.Text.Json.Nodes;
using HaAgent.Configuration.Options;
using HaAgent.Core.Formats;
using HaAgent.Linux;
using HaAgent.Runtime;

namespace HaAgent.Routing.FloatingIp;

/// <summary>Describes what prevents this host from managing an address. The texts have no final period.</summary>
internal static class FloatingIpChecks
{
    /// <summary>Returns the warnings of <c>--validate-config</c>. None of them prevents a start.</summary>
    public static IEnumerable<string> GetWarnings(JsonObject root, IReadOnlyList<FloatingIpOptions> addresses) =>
        addresses
            .SelectMany(options => FindProblems(options).Append(FindListenProblem(root, options)))
            .OfType<string>()
            .Distinct()
            .Select(problem => $"{FloatingIpOptions.Section}: {problem}.");

    /// <summary>Returns the problems that the agent can find without sending a packet.</summary>
    public static IEnumerable<string> FindHostProblems(
        FloatingIpOptions options,
        int interfaceIndex,
        IEnumerable<AddressAssignment> assignments
    )
    {
        if (interfaceIndex == 0)
        {
            yield return $"the interface {options.Interface} does not exist; correct haagent.floating_ip.interface";
        }

        if (assignments.Any(assignment => !assignment.IsFloating))
        {
            yield return $"another program has assigned {options.Address} to this host; "
                + "remove it there, or choose an unused address";
        }

        if (NetworkCapabilities.FindMissing() is [_, ..] missing)
        {
            yield return $"this process lacks {string.Join(" and ", missing)}; "
                + "the systemd unit needs AmbientCapabilities=CAP_NET_ADMIN CAP_NET_RAW";
        }
    }

    public static string DescribeConflict(FloatingIpOptions options, string otherOwner) =>
        $"another host with the MAC address {otherOwner} answers for {options.Address}";

    public static string DescribeError(FloatingIpOptions options, Exception error) =>
        $"{options.Address} cannot be managed on {options.Interface}: {error.Message}";

    private static List<string> FindProblems(FloatingIpOptions options)
    {
        try
        {
            var index = Libc.if_nametoindex(options.Interface);
            List<string> problems = [.. FindHostProblems(options, index, KernelAddresses.Find(options.Address))];
            if (
                problems.Count == 0
                && NeighborDiscovery.FindOtherOwner(options.Address, index, BoottimeTimeProvider.Instance) is { } owner
            )
            {
                problems.Add(DescribeConflict(options, owner) + ", which is correct only if that host is the primary");
            }

            return problems;
        }
        catch (Win32Exception e)
        {
            return [DescribeError(options, e)];
        }
    }

    private static string? FindListenProblem(JsonObject root, FloatingIpOptions options)
    {
        var listen = ValueParsers.GetText((root["postgresql"] as JsonObject)?["listen"]) ?? "";
        var hosts = listen[..Math.Max(0, listen.LastIndexOf(':'))].Split(',').Select(host => host.Trim(' ', '[', ']'));
        var wildcard = options.Address.GetAddressBytes().Length == 4 ? "0.0.0.0" : "::";
        var hasPooler = (root["haagent"] as JsonObject)?["pgbouncer"] is not null;
        return hasPooler || hosts.Intersect(["*", wildcard]).Any() || listen is "*" || listen == wildcard
            ? null
            : $"PostgreSQL will not listen on {options.Address}; use \"*\" as the host in postgresql.listen";
    }
}
