using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Rest.Http;
using HaAgent.Runtime;

namespace HaAgent.Rest.AccessControl;

/// <summary>
/// Resolves the host names of members and allowlist entries on demand for access checks, and caches the results.
/// </summary>
internal sealed class MemberAddressCache(TimeProvider clock, ILogger logger)
{
    private static readonly TimeSpan CacheDuration = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long a failed lookup is cached. The time is short, so that one lost DNS response does not make this member
    /// keep rejecting the leader's failsafe requests.
    /// </summary>
    private static readonly TimeSpan FailureCacheDuration = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<string, (Instant Until, ImmutableArray<IPAddress> Addresses)> _cache = new();

    public async ValueTask<bool> IsMemberAddressAsync(
        IPAddress address,
        ClusterState cluster,
        CancellationToken cancellationToken
    )
    {
        foreach (var member in cluster.Members)
        {
            if (
                Uri.TryCreate(member.ApiUrl, UriKind.Absolute, out var url)
                && (await GetAddressesAsync(url.Host, cancellationToken)).Contains(address)
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether <paramref name="source"/> matches the host in any of the URLs. See
    /// <see cref="MemberAddressCache.CanConnectFrom"/>.
    /// </summary>
    public async ValueTask<bool> MatchesAnyHostAsync(
        IPAddress? source,
        IEnumerable<string> urls,
        CancellationToken cancellationToken
    )
    {
        foreach (var text in urls)
        {
            if (
                source is not null
                && Uri.TryCreate(text, UriKind.Absolute, out var url)
                && (await GetAddressesAsync(url.Host, cancellationToken)).Any(host => CanConnectFrom(host, source))
            )
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a member that publishes the address <paramref name="host"/> can connect from <paramref name="source"/>.
    /// Normally the two must be equal. But a member that publishes a local address such as 127.0.1.1 or 0.0.0.0 runs on
    /// this host and connects from 127.0.0.1 or ::1.
    /// </summary>
    private static bool CanConnectFrom(IPAddress host, IPAddress source)
    {
        var isHostLocal = IPAddress.IsLoopback(host) || host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any);
        var isSourceLocal = source.Equals(IPAddress.Loopback) || source.Equals(IPAddress.IPv6Loopback);
        return host.Equals(source) || (isHostLocal && isSourceLocal);
    }

    public async ValueTask<ImmutableArray<IPAddress>> GetAddressesAsync(
        string host,
        CancellationToken cancellationToken
    )
    {
        var now = Instant.Now(clock);
        if (_cache.TryGetValue(host, out var cached) && now < cached.Until)
        {
            return cached.Addresses;
        }

        var addresses = await HostAddresses.ResolveAsync(host, clock, cancellationToken);
        if (addresses.IsEmpty)
        {
            RestLog.UnresolvedMember(logger, host, "no such host, or the lookup timed out");
        }

        _cache[host] = (addresses.IsEmpty ? Instant.Now(clock) + FailureCacheDuration : now + CacheDuration, addresses);
        return addresses;
    }
}
