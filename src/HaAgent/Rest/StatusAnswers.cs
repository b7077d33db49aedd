using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// Caches the node state and the status document that are derived from the latest published status. They are computed
/// once per publication and shared by all requests.
/// </summary>
internal sealed class StatusAnswers(
    StatusBoard board,
    TimeProvider clock,
    Func<int> logQueueLength,
    Func<long> logRecordsLost
)
{
    private volatile Publication? _latest;

    /// <summary>The latest status; null until the HA loop has published one.</summary>
    public NodeStatus? Status => board.Latest;

    public Instant Now => Instant.Now(clock);

    public TimeSpan RetryTimeout => (Status?.Settings ?? HaSettings.Default).RetryTimeout;

    /// <summary>Returns the current node state; null until the HA loop has published a status.</summary>
    public NodeFacts? Facts() => Latest()?.At(Now).Node;

    /// <summary>
    /// Returns the status document without querying PostgreSQL; null until the HA loop has published a status.
    /// </summary>
    public byte[]? Document()
    {
        var queued = logQueueLength();
        if (Latest()?.At(Now) is not { } account)
        {
            return null;
        }

        return queued > StatusDocument.MaxUnreportedLogQueueLength
            ? StatusDocument.Render(account.Node, queued, logRecordsLost())
            : account.Json;
    }

    /// <summary>Renders the status document for another member, with WAL positions from a fresh reading.</summary>
    /// <param name="measured">Null if PostgreSQL did not respond in time. The positions are then omitted.</param>
    /// <remarks>
    /// A stale status reports no position either, because a node that cannot act must not influence an election.
    /// </remarks>
    public byte[]? ToPeer(PostgresReading? measured)
    {
        if (Status is not { } status)
        {
            return null;
        }

        var now = Now;
        var reading = measured ?? status.Postgres with { Sql = new SqlReading.Unknown("no answer in time") };
        return StatusDocument.Render(
            new NodeFacts(status, status.ClusterAt(now), reading, status.IsStale(now)),
            logQueueLength(),
            logRecordsLost()
        );
    }

    private Publication? Latest()
    {
        var status = board.Latest;
        var latest = _latest;
        if (status is not null && !ReferenceEquals(latest?.Status, status))
        {
            _latest = latest = new Publication(status);
        }

        return status is null ? null : latest;
    }

    /// <summary>One published status, with a cache entry for each stage of its aging.</summary>
    private sealed class Publication(NodeStatus status)
    {
        private Account? _known;
        private Account? _unknown;
        private Account? _stale;

        public NodeStatus Status => status;

        // Two requests may compute the same entry concurrently, which is harmless.
        public Account At(Instant now)
        {
            if (status.IsStale(now))
            {
                return _stale ??= new Account(new NodeFacts(status, status.Cluster, isStale: true));
            }

            if (status.ClusterAt(now) is { } cluster)
            {
                return _known ??= new Account(new NodeFacts(status, cluster));
            }

            return _unknown ??= new Account(new NodeFacts(status, cluster: null));
        }
    }

    private sealed class Account(NodeFacts facts)
    {
        private byte[]? _document;

        public NodeFacts Node => facts;
        public byte[] Json => _document ??= StatusDocument.Render(facts, queued: 0, lost: 0);
    }
}
