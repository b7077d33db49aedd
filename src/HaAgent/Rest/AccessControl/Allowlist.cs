using System.Collections.Immutable;
using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Rest.Http;

namespace HaAgent.Rest.AccessControl;

/// <summary>The networks and hosts of <c>restapi.allowlist</c>, with the host names resolved to addresses.</summary>
/// <param name="unresolved">
/// The host names that did not resolve at load time. They are looked up again on demand.
/// </param>
internal sealed class Allowlist(List<IPNetwork> networks, List<string> unresolved, MemberAddressCache resolver)
{
    /// <summary>Whether the allowlist has entries. If none of them resolves, every address is denied.</summary>
    public bool IsConfigured => networks.Count > 0 || unresolved.Count > 0;

    public bool AllowsAllAddresses => networks.Exists(network => network.PrefixLength == 0);

    public static async Task<Allowlist> LoadAsync(
        ImmutableArray<string> entries,
        MemberAddressCache resolver,
        ILogger logger,
        CancellationToken cancellationToken
    )
    {
        var networks = new List<IPNetwork>();
        var unresolved = new List<string>();
        foreach (var entry in entries)
        {
            if (AllowlistEntry.ParseNetwork(entry) is { } network)
            {
                networks.Add(network);
                continue;
            }

            var addresses = await resolver.GetAddressesAsync(entry, cancellationToken);
            networks.AddRange(addresses.Select(host => new IPNetwork(host, host.GetAddressBytes().Length * 8)));
            if (addresses.IsEmpty)
            {
                RestLog.UnresolvedAllowlistItem(logger, entry);
                unresolved.Add(entry);
            }
        }

        return new Allowlist(networks, unresolved, resolver);
    }

    public async ValueTask<bool> ContainsAsync(IPAddress address, CancellationToken cancellationToken)
    {
        if (networks.Exists(network => network.Contains(address)))
        {
            return true;
        }

        foreach (var name in unresolved)
        {
            if ((await resolver.GetAddressesAsync(name, cancellationToken)).Contains(address))
            {
                return true;
            }
        }

        return false;
    }
}
