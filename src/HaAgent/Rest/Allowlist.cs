using System.Collections.Immutable;
using System.Net;
using HaAgent.Configuration.Options;

namespace HaAgent.Rest;

/// <summary><c>restapi.allowlist</c> with its host names resolved.</summary>
/// <param name="unresolved">Names without an address at load time. They are looked up again on demand.</param>
internal sealed class Allowlist(List<IPNetwork> networks, List<string> unresolved, MemberAddresses resolver)
{
    /// <summary>Also true if no entry resolves, in which case every address is denied.</summary>
    public bool IsConfigured => networks.Count > 0 || unresolved.Count > 0;

    public bool AdmitsEverybody => networks.Exists(network => network.PrefixLength == 0);

    public static async Task<Allowlist> LoadAsync(
        ImmutableArray<string> entries,
        MemberAddresses resolver,
        ILogger logger,
        CancellationToken stop
    )
    {
        var networks = new List<IPNetwork>();
        var unresolved = new List<string>();
        foreach (var entry in entries)
        {
            if (AllowlistEntry.Network(entry) is { } network)
            {
                networks.Add(network);
                continue;
            }

            var addresses = await resolver.AddressesAsync(entry, stop);
            networks.AddRange(addresses.Select(host => new IPNetwork(host, host.GetAddressBytes().Length * 8)));
            if (addresses.IsEmpty)
            {
                RestLog.UnresolvedAllowlistItem(logger, entry);
                unresolved.Add(entry);
            }
        }

        return new Allowlist(networks, unresolved, resolver);
    }

    public async ValueTask<bool> ContainsAsync(IPAddress address, CancellationToken stop)
    {
        if (networks.Exists(network => network.Contains(address)))
        {
            return true;
        }

        foreach (var name in unresolved)
        {
            if ((await resolver.AddressesAsync(name, stop)).Contains(address))
            {
                return true;
            }
        }

        return false;
    }
}
