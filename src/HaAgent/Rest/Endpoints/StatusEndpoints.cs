using HaAgent.Model.Cluster;
using HaAgent.Model.Values;
using HaAgent.Rest.AccessControl;
using HaAgent.Rest.Http;
using HaAgent.Rest.Metrics;
using HaAgent.Rest.Status;

namespace HaAgent.Rest.Endpoints;

/// <summary>A member name together with the name of its cluster.</summary>
internal sealed record ScopedMemberName(string Scope, NodeName Name);

/// <summary>Handles the read-only requests: health checks, node status, metrics and the contents of the DCS.</summary>
/// <remarks>
/// Health checks and metrics use only the clock and the status that the HA loop last published. Only <c>GET
/// /patroni</c> and <c>GET /why</c> wait for PostgreSQL, and only the endpoints that show DCS contents wait for the
/// DCS. Those waits have a timeout, and concurrent requests share one query.
/// </remarks>
internal sealed class StatusEndpoints(
    ScopedMemberName member,
    StatusResponseCache statusCache,
    IDcs dcs,
    FreshStatusProvider freshStatus,
    CoalescedQuery<ClusterState> dcsRead,
    Func<ProcessStatistics> getProcessStatistics
)
{
    /// <summary>How long a request waits for the DCS if a recent cluster state is available as a fallback.</summary>
    private static readonly TimeSpan DcsTimeoutWithFallback = TimeSpan.FromSeconds(1);

    private readonly byte[] _initialDocument = StatusDocument.RenderInitial(member.Scope, member.Name.Value);
    private volatile MetricsDocument? _metrics;
    private volatile RenderedCluster? _clusterDocument;

    /// <summary>Returns 200 or 503 for a health check on any path.</summary>
    public int GetHealthCode(RequestTarget target) =>
        statusCache.GetNodeState() is { } node ? HealthRules.GetStatusCode(node, statusCache.Now, target) : 503;

    /// <summary>Returns the result of a health check with the status document as the body.</summary>
    public HttpReply GetHealth(RequestTarget target) =>
        HttpReply.Json(GetHealthCode(target), statusCache.GetDocument() ?? _initialDocument);

    /// <summary>
    /// <c>GET /liveness</c>. An agent whose HA loop has not started yet counts as alive, because the agent may be
    /// waiting for the DCS.
    /// </summary>
    public HttpReply GetLiveness() =>
        HttpReply.StatusOnly(
            statusCache.GetNodeState() is not { } node || HealthRules.IsAlive(node, statusCache.Now) ? 200 : 503
        );

    public HttpReply GetReadiness(RequestTarget target) =>
        HttpReply.StatusOnly(
            statusCache.GetNodeState() is { } node && HealthRules.IsReady(node, statusCache.Now, target) ? 200 : 503
        );

    /// <summary><c>GET /patroni</c>: returns the status document with freshly queried WAL positions.</summary>
    public async ValueTask<HttpReply> GetStatusAsync() =>
        HttpReply.Json(200, await freshStatus.GetDocumentAsync() ?? _initialDocument);

    /// <summary><c>GET /why</c>: returns the same, and the inputs of an election that only this agent has.</summary>
    public async ValueTask<HttpReply> GetWhyAsync() =>
        HttpReply.Json(200, await freshStatus.GetDocumentWithKnowledgeAsync() ?? _initialDocument);

    public HttpReply GetMetrics()
    {
        var (node, statistics) = (statusCache.GetNodeState(), getProcessStatistics());
        var document = _metrics;
        if (document is null || !document.IsCurrentFor(node, statistics))
        {
            _metrics = document = new MetricsDocument(node, member.Scope, member.Name.Value, statistics);
        }

        return new HttpReply(200, ReplyShape.Full, "text/plain", document.Render(statusCache.Now));
    }

    /// <summary>
    /// <c>GET /cluster</c>: reads the DCS. If the read is slow or fails, falls back to <see cref="GetRecentCluster"/>,
    /// and returns 503 if there is no recent state.
    /// </summary>
    public async ValueTask<HttpReply> GetClusterAsync()
    {
        var timeout =
            GetRecentCluster() is null || RetryTimeout < DcsTimeoutWithFallback ? RetryTimeout : DcsTimeoutWithFallback;
        if ((await dcsRead.GetAsync(timeout) ?? GetRecentCluster()) is not { } cluster)
        {
            return DcsUnavailableResponse();
        }

        var document = _clusterDocument;
        if (!ReferenceEquals(document?.Cluster, cluster))
        {
            _clusterDocument = document = new RenderedCluster(
                cluster,
                ClusterDocument.Render(cluster, member.Scope, statusCache.Status?.Settings)
            );
        }

        return HttpReply.Json(200, document!.Json); // Either cached or rendered above.
    }

    public async ValueTask<HttpReply> GetHistoryAsync() =>
        await GetOrReadClusterAsync() is { } cluster
            ? HttpReply.Json(200, ClusterDocument.RenderHistory(cluster))
            : DcsUnavailableResponse();

    public async ValueTask<HttpReply> GetConfigAsync(ConfigAccess access)
    {
        if (await GetOrReadClusterAsync() is not { } cluster)
        {
            return DcsUnavailableResponse();
        }

        return cluster.Config is { } config ? ConfigEndpoints.CreateResponse(config, access) : HttpReply.ErrorPage(502);
    }

    /// <summary>
    /// <c>GET /failsafe</c>: returns the members in the failsafe key as last read, however long the DCS has been
    /// unreachable. Returns 502 if the key is absent or was never read.
    /// </summary>
    public HttpReply GetFailsafe() =>
        (GetRecentCluster() ?? statusCache.Status?.LastCluster)?.Failsafe is { } members
            ? HttpReply.Json(200, ClusterDocument.RenderFailsafe(members))
            : HttpReply.ErrorPage(502);

    /// <summary>
    /// Returns the current cluster state. While the DCS is unavailable, returns the last state if it is at most
    /// <c>ttl</c> old, and otherwise null.
    /// </summary>
    public ClusterState? GetRecentCluster() =>
        (dcs.Latest as DcsReading.Available)?.Cluster ?? statusCache.Status?.GetRecentCluster(statusCache.Now);

    public TimeSpan RetryTimeout => statusCache.RetryTimeout;

    public HttpReply DcsUnavailableResponse() =>
        HttpReply.Text(
            503,
            FormattableString.Invariant($"The DCS did not respond within {RetryTimeout.TotalSeconds:0.#} seconds")
        );

    private async ValueTask<ClusterState?> GetOrReadClusterAsync() =>
        GetRecentCluster() ?? await dcsRead.GetAsync(RetryTimeout);

    private sealed record RenderedCluster(ClusterState Cluster, byte[] Json);
}
