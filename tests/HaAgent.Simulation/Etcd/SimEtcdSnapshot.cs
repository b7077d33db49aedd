using System.Collections.Immutable;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// The data that <c>etcdctl snapshot save</c> keeps. A snapshot includes neither the Raft term nor the remaining time
/// of a lease.
/// </summary>
/// <param name="LeaseTtls">The TTL of each lease in seconds, by lease id.</param>
internal sealed record SimEtcdSnapshot(
    long Revision,
    long CompactedAt,
    ImmutableArray<KeyValue> Keys,
    ImmutableArray<KeyChange> History,
    ImmutableDictionary<long, long> LeaseTtls
)
{
    public static readonly SimEtcdSnapshot Empty = new(1, -1, [], [], ImmutableDictionary<long, long>.Empty);

    public string? FindValue(string path) =>
        Keys.FirstOrDefault(key => key.Key.ToStringUtf8() == path)?.Value.ToStringUtf8();

    /// <summary>Applies <c>--bump-revision</c> and <c>--mark-compacted</c>. The keys keep their revisions.</summary>
    public SimEtcdSnapshot WithBumpedRevision(long increment) =>
        this with
        {
            Revision = Revision + increment,
            CompactedAt = Revision + increment,
        };
}
