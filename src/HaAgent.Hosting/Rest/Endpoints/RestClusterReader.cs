using HaAgent.Hosting.Rest.Http;
using HaAgent.Hosting.Rest.Status;
using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Endpoints;

/// <summary>Provides the cluster state to REST requests, from memory or from the DCS.</summary>
/// <param name="dcsRead">Lets concurrent read-only requests share one read of the DCS.</param>
internal sealed class RestClusterReader(IDcs dcs, StatusResponseCache statusCache, CoalescedQuery<ClusterState> dcsRead)
{
    /// <summary>How long a request waits for the DCS if a recent cluster state is available as a fallback.</summary>
    private static readonly TimeSpan DcsTimeoutWithFallback = TimeSpan.FromSeconds(1);

    /// <summary>The status that the HA loop last published, if any.</summary>
    public NodeStatus? LatestStatus => statusCache.Status;

    private TimeSpan RetryTimeout => statusCache.RetryTimeout;

    /// <summary>
    /// Returns the current cluster state. While the DCS is unavailable, returns the last state if it is at most
    /// <c>ttl</c> old, and otherwise null.
    /// </summary>
    public ClusterState? GetRecentCluster() =>
        (dcs.Latest as DcsReading.Available)?.Cluster ?? statusCache.Status?.GetRecentCluster(statusCache.Now);

    /// <summary>
    /// Returns the last known cluster state, however old, because a DCS outage can last longer than <c>ttl</c>.
    /// </summary>
    public ClusterState? GetLastKnownCluster() =>
        (dcs.Latest as DcsReading.Available)?.Cluster ?? statusCache.Status?.Cluster ?? statusCache.Status?.LastCluster;

    /// <summary>
    /// Returns the URLs of the members, lazily. An operator may work on a host whose agent is stopped, so a member
    /// without a key counts for as long as the cluster retains its slot.
    /// </summary>
    public IEnumerable<string?> GetMemberUrls()
    {
        var cluster = GetLastKnownCluster();
        foreach (var member in cluster?.Members ?? [])
        {
            yield return member.ApiUrl;
            yield return member.ConnUrl;
        }

        foreach (var known in statusCache.Status?.KnownMembers ?? [])
        {
            if (cluster?.Status.RetainSlots.Contains(known.Name.ToSlotName()) != false)
            {
                yield return known.ApiUrl;
            }
        }
    }

    /// <summary>Reads the DCS. If that is slow or fails, returns <see cref="GetRecentCluster"/>.</summary>
    public async ValueTask<ClusterState?> ReadOrGetRecentAsync()
    {
        var timeout =
            GetRecentCluster() is null || RetryTimeout < DcsTimeoutWithFallback ? RetryTimeout : DcsTimeoutWithFallback;
        return await dcsRead.GetAsync(timeout) ?? GetRecentCluster();
    }

    /// <summary>Returns the recent state, or else reads the DCS. Returns null if that fails.</summary>
    public async ValueTask<ClusterState?> GetOrReadClusterAsync() =>
        GetRecentCluster() ?? await dcsRead.GetAsync(RetryTimeout);

    /// <summary>Reads the DCS for an action, and returns the deadline for the write that follows.</summary>
    /// <exception cref="RequestRefusedException">The DCS is unavailable.</exception>
    public async Task<(ClusterState Cluster, Instant Deadline)> ReadForUpdateAsync(HttpRequest request)
    {
        var deadline = GetDeadline();
        return await dcs.ReadFreshAsync(deadline, request.GetStoppingToken()) is DcsReading.Available available
            ? (available.Cluster, deadline)
            : throw new RequestRefusedException(503, DcsUnavailableResponse().Message);
    }

    /// <summary>Returns the deadline of a DCS request that begins now.</summary>
    public Instant GetDeadline() => statusCache.Now + RetryTimeout;

    public HttpReply DcsUnavailableResponse() =>
        HttpReply.Text(503, $"The DCS did not respond within {RetryTimeout.TotalSeconds:0.#} seconds");
}
