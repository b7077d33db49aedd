using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Rest;

/// <summary>
/// The latest published status with all that is derived from it, worked out once per publication and shared by all
/// requests.
/// </summary>
internal sealed class StatusAnswers(
    StatusBoard board,
    TimeProvider clock,
    Func<int> logQueueLength,
    Func<long> logRecordsLost
)
{
    private volatile Publication? _latest;

    /// <summary>As the loop published it; null until it has ended its first turn.</summary>
    public NodeStatus? Status => board.Latest;

    public Instant Now => Instant.Now(clock);

    public TimeSpan RetryTimeout => (Status?.Settings ?? HaSettings.Default).RetryTimeout;

    /// <summary>What is true of the node at this moment; null until the loop has ended its first turn.</summary>
    public NodeFacts? Facts() => Latest()?.At(Now).Facts;

    /// <summary>The status document by what is published and the clock; null until the loop has ended its first turn.</summary>
    public byte[]? Document()
    {
        var queued = logQueueLength();
        return Latest()?.At(Now) is not { } account ? null
            : queued > 2 ? StatusDocument.Render(account.Facts, queued, logRecordsLost())
            : account.Document;
    }

    /// <summary>The same with positions measured just now, or none when there was no answer in time.</summary>
    /// <remarks>A stale status gives no answer in an election: a node that cannot act must not influence it.</remarks>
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
            _latest = latest = new(status);
        }

        return status is null ? null : latest;
    }

    /// <summary>One published status, and what becomes of it with time.</summary>
    private sealed class Publication(NodeStatus status)
    {
        private Account? _known;
        private Account? _unknown;
        private Account? _stale;

        public NodeStatus Status => status;

        // Two requests may both compute it at first. The results are the same.
        public Account At(Instant now) =>
            status.IsStale(now) ? _stale ??= new(new(status, status.Cluster, isStale: true))
            : status.ClusterAt(now) is { } cluster ? _known ??= new(new(status, cluster))
            : _unknown ??= new(new(status, cluster: null));
    }

    private sealed class Account(NodeFacts facts)
    {
        private byte[]? _document;

        public NodeFacts Facts => facts;
        public byte[] Document => _document ??= StatusDocument.Render(facts, queued: 0, lost: 0);
    }
}
