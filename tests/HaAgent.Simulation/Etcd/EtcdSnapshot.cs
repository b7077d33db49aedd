using System.Collections.Immutable;
using Mvccpb;

namespace HaAgent.Simulation.Etcd;

/// <summary>
/// What <c>etcdctl snapshot save</c> keeps. It has neither the Raft term nor the time left on a lease.
/// </summary>
/// <param name="LeaseTtls">Seconds, by lease id.</param>
internal sealed record EtcdSnapshot(
    long Revision,
    long CompactedAt,
    ImmutableArray<KeyValue> Keys,
    ImmutableArray<KeyChange> History,
    ImmutableDictionary<long, long> LeaseTtls
)
{
    public static readonly EtcdSnapshot Empty = new(1, -1, [], [], ImmutableDictionary<long, long>.Empty);

    public string? ValueOf(string path) =>
        Keys.FirstOrDefault(key => key.Key.ToStringUtf8() == path)?.Value.ToStringUtf8();

    /// <summary><c>--bump-revision</c> with <c>--mark-compacted</c>. The keys keep their revisions.</summary>
    public EtcdSnapshot Bumped(long by) => this with { Revision = Revision + by, CompactedAt = Revision + by };
}
