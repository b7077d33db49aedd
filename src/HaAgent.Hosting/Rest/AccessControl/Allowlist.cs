using System.Collections.Immutable;
using System.Net;
using HaAgent.Configuration.Options;
using HaAgent.Hosting.AgentProcess;
using HaAgent.Hosting.Rest.Http;

namespace HaAgent.Hosting.Rest.AccessControl;

/// <summary>The networks and hosts of <c>restapi.allowlist</c>, with the host names resolved to addresses.</summary>
/// <param name="names">The host names, which are looked up again for a client that matches no network.</param>
internal sealed class Allowlist(List<IPNetwork> networks, List<string> names)
{
    /// <summary>Whether the allowlist has entries. If none of them resolves, every address is denied.</summary>
    public bool IsConfigured => networks.Count > 0 || names.Count > 0;

    public static async Task<Allowlist> LoadAsync(
        ImmutableArray<string> entries,
        ILogger logger,
        CancellationToken cancellationToken
    )
    {
        var networks = new List<IPNetwork>();
        var names = new List<string>();
        foreach (var entry in entries)
        {
            if (AllowlistEntry.ParseNetwork(entry) is { } network)
            {
                networks.Add(network);
                continue;
            }

            names.Add(entry);
            var addresses = await HostAddresses.ResolveAsync(entry, cancellationToken);
            networks.AddRange(addresses.Select(host => new IPNetwork(host, host.GetAddressBytes().Length * 8)));
            if (addresses.IsEmpty)
            {
                RestLog.UnresolvedAllowlistItem(logger, entry);
            }
        }

        return new Allowlist(networks, names);
    }

    public async ValueTask<bool> ContainsAsync(IPAddress address, CancellationToken cancellationToken)
    {
        if (networks.Exists(network => network.Contains(address)))
        {
            return true;
        }

        foreach (var name in names)
        {
            if ((await HostAddresses.ResolveAsync(name, cancellationToken)).Contains(address))
            {
                return true;
            }
        }

        return false;
    }
}
