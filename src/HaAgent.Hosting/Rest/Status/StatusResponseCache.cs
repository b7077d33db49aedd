using HaAgent.Hosting.Logging;
using HaAgent.Model.Cluster;
using HaAgent.Model.Server;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;
using HaAgent.Runtime.Status;

namespace HaAgent.Hosting.Rest.Status;

/// <summary>
/// Caches the node state and the status document, both derived from the latest status that the HA loop published. They
/// are computed once per published status and shared by all requests.
/// </summary>
internal sealed class StatusResponseCache(StatusCache publishedStatus, TimeProvider clock, ILogStatistics log)
{
    private volatile CacheEntry? _latest;

    /// <summary>The latest status; null until the HA loop has published one.</summary>
    public NodeStatus? Status => publishedStatus.Latest;

    public Instant Now => Instant.Now(clock);

    public TimeSpan RetryTimeout => (Status?.Settings ?? HaSettings.Default).RetryTimeout;

    /// <summary>Returns the current node state; null until the HA loop has published a status.</summary>
    public ReportedNodeState? GetNodeState() => GetEntry()?.Node;

    /// <summary>
    /// Returns the status document without querying PostgreSQL; null until the HA loop has published a status.
    /// </summary>
    public byte[]? GetDocument()
    {
        var queued = log.QueueLength;
        if (GetEntry() is not { } entry)
        {
            return null;
        }

        return queued > StatusDocument.MaxUnreportedLogQueueLength
            ? StatusDocument.Render(entry.Node, queued, log.RecordsLost)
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
            log.QueueLength,
            log.RecordsLost
        );
    }

    /// <remarks>
    /// What the API reports changes as a status ages: its cluster state becomes too old, or the status itself becomes
    /// stale. Two requests may compute an entry concurrently, which is harmless.
    /// </remarks>
    private CacheEntry? GetEntry()
    {
        if (Status is not { } status)
        {
            return null;
        }

        var now = Now;
        var isStale = status.IsStale(now);
        var cluster = isStale ? status.Cluster : status.GetRecentCluster(now);
        var entry = _latest;
        if (entry is null || !entry.Matches(status, cluster, isStale))
        {
            _latest = entry = new CacheEntry(status, cluster, isStale);
        }

        return entry;
    }

    private sealed class CacheEntry(NodeStatus status, ClusterState? cluster, bool isStale)
    {
        private byte[]? _document;

        public ReportedNodeState Node => field ??= new(status, cluster, isStale: isStale);
        public byte[] Json => _document ??= StatusDocument.Render(Node, logQueueLength: 0, logRecordsLost: 0);

        public bool Matches(NodeStatus currentStatus, ClusterState? currentCluster, bool isStaleNow) =>
            ReferenceEquals(status, currentStatus) && ReferenceEquals(cluster, currentCluster) && isStale == isStaleNow;
    }
}
