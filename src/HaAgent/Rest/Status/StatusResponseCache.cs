using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Rest.Status;

/// <summary>
/// Caches the node state and the status document, both derived from the latest status that the HA loop published. They
/// are computed once per published status and shared by all requests.
/// </summary>
internal sealed class StatusResponseCache(
    StatusCache publishedStatus,
    TimeProvider clock,
    Func<int> logQueueLength,
    Func<long> logRecordsLost
)
{
    private volatile Publication? _latest;

    /// <summary>The latest status; null until the HA loop has published one.</summary>
    public NodeStatus? Status => publishedStatus.Latest;

    public Instant Now => Instant.Now(clock);

    public TimeSpan RetryTimeout => (Status?.Settings ?? HaSettings.Default).RetryTimeout;

    /// <summary>Returns the current node state; null until the HA loop has published a status.</summary>
    public ReportedNodeState? GetNodeState() => GetPublication()?.GetEntry(Now).Node;

    /// <summary>
    /// Returns the status document without querying PostgreSQL; null until the HA loop has published a status.
    /// </summary>
    public byte[]? GetDocument()
    {
        var queued = logQueueLength();
        if (GetPublication()?.GetEntry(Now) is not { } entry)
        {
            return null;
        }

        return queued > StatusDocument.MaxUnreportedLogQueueLength
            ? StatusDocument.Render(entry.Node, queued, logRecordsLost())
            : entry.Json;
    }

    /// <summary>Renders the status document for another member, with WAL positions from a fresh reading.</summary>
    /// <param name="freshReading">
    /// Null if the query to PostgreSQL failed or timed out. The positions are then omitted.
    /// </param>
    /// <returns>The JSON text; null until the HA loop has published a status.</returns>
    /// <remarks>
    /// The positions are also omitted if the published status is stale, because a node whose HA loop has stopped must
    /// not influence an election.
    /// </remarks>
    public byte[]? RenderForPeer(PostgresReading? freshReading)
    {
        if (Status is not { } status)
        {
            return null;
        }

        var now = Now;
        var reading = freshReading ?? status.Postgres with { Sql = new SqlReading.Unknown("no response in time") };
        return StatusDocument.Render(
            new ReportedNodeState(status, status.GetRecentCluster(now), reading, status.IsStale(now)),
            logQueueLength(),
            logRecordsLost()
        );
    }

    private Publication? GetPublication()
    {
        var status = publishedStatus.Latest;
        var latest = _latest;
        if (status is not null && !ReferenceEquals(latest?.Status, status))
        {
            _latest = latest = new Publication(status);
        }

        return status is null ? null : latest;
    }

    /// <summary>
    /// One published status. What the API reports changes as the status ages, so there is one cache entry for each of
    /// three cases: the cluster state is recent, the cluster state is missing or too old, or the status itself is
    /// stale.
    /// </summary>
    private sealed class Publication(NodeStatus status)
    {
        private CacheEntry? _withCluster;
        private CacheEntry? _withoutCluster;
        private CacheEntry? _stale;

        public NodeStatus Status => status;

        // Two requests may compute the same entry concurrently, which is harmless.
        public CacheEntry GetEntry(Instant now)
        {
            if (status.IsStale(now))
            {
                return _stale ??= new CacheEntry(new ReportedNodeState(status, status.Cluster, isStale: true));
            }

            if (status.GetRecentCluster(now) is { } cluster)
            {
                return _withCluster ??= new CacheEntry(new ReportedNodeState(status, cluster));
            }

            return _withoutCluster ??= new CacheEntry(new ReportedNodeState(status, cluster: null));
        }
    }

    private sealed class CacheEntry(ReportedNodeState node)
    {
        private byte[]? _document;

        public ReportedNodeState Node => node;
        public byte[] Json => _document ??= StatusDocument.Render(node, logQueueLength: 0, logRecordsLost: 0);
    }
}
