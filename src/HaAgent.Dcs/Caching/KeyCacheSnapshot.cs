using System.Collections.Immutable;
using HaAgent.Dcs.Records;

namespace HaAgent.Dcs.Caching;

/// <summary>The content of the <see cref="KeyCache"/> at the moment when a linearizable read is sent.</summary>
/// <param name="Revision">The newest revision in the cache.</param>
internal sealed record KeyCacheSnapshot(long Epoch, long Revision, ImmutableArray<StoredKey> Keys)
{
    /// <summary>Returns whether this snapshot is newer than the result of the read.</summary>
    /// <remarks>
    /// A newer snapshot proves that etcd has lost data. Comparing the global revision is not enough, because the
    /// revision of a restored etcd can be raised by <c>--bump-revision</c> or by other clients' writes. Each key is
    /// therefore compared too. A key that is missing from the read proves nothing, because the key may have been
    /// deleted.
    /// </remarks>
    public bool IsNewerThan(long readRevision, Func<string, StoredKey?> findReadKey) =>
        readRevision < Revision || Keys.Any(cached => findReadKey(cached.Name) is { } key && IsRolledBack(cached, key));

    private static bool IsRolledBack(StoredKey cached, StoredKey read) =>
        read.ModRevision == cached.ModRevision
            ? read != cached
            : read.ModRevision < cached.ModRevision || read.CreateRevision < cached.CreateRevision;
}
