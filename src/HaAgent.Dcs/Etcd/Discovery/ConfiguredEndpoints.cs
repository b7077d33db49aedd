using System.Collections.Immutable;
using HaAgent.Dcs.Etcd.Options;

namespace HaAgent.Dcs.Etcd.Discovery;

/// <summary>Resolves the configured endpoints once, for checks that contact each endpoint separately.</summary>
internal static class ConfiguredEndpoints
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the URLs of the endpoints. The result is empty if an SRV lookup fails.</summary>
    public static async Task<ImmutableArray<Uri>> FindAsync(
        EtcdOptions options,
        TimeProvider clock,
        CancellationToken cancellationToken
    )
    {
        if (options.Endpoints[0].Scheme != EtcdOptions.SrvScheme)
        {
            return options.Endpoints;
        }

        try
        {
            var discovery = new SrvDiscovery(options, new SrvResolver(options.NameServers), clock);
            return await discovery.FindAsync(cancellationToken).WaitAsync(Timeout, clock, cancellationToken);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return [];
        }
    }
}
