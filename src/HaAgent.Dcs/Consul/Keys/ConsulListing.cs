using System.Collections.Immutable;
using HaAgent.Dcs.Consul.Client;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;

namespace HaAgent.Dcs.Consul.Keys;

/// <summary>A key together with its flags.</summary>
/// <param name="Flags">If an agent wrote the key, the <see cref="ConsulTransaction.WriteId"/> of that write.</param>
internal sealed record ConsulEntry(StoredKey Key, ulong Flags);

/// <summary>All keys of the cluster at one position of Consul's Raft log.</summary>
/// <param name="Index">The position. The listing contains every write up to it.</param>
/// <param name="Entries">The keys, by their names relative to the cluster's prefix.</param>
internal sealed record ConsulListing(long Index, ImmutableDictionary<string, ConsulEntry> Entries)
{
    public static readonly ConsulListing Empty = new(0, ImmutableDictionary<string, ConsulEntry>.Empty);

    /// <summary>The number of times that this process had seen Consul lose data when it received the listing.</summary>
    public long Epoch { get; init; }

    public StoredKey? Leader => Find(DcsKeys.Leader);

    /// <summary>Converts the keys of a response. If a key occurs more than once, its last occurrence counts.</summary>
    public static ConsulListing Create(long index, IEnumerable<KvEntryJson> entries, string prefix)
    {
        var byName = ImmutableDictionary.CreateBuilder<string, ConsulEntry>(StringComparer.Ordinal);
        foreach (var entry in entries.Where(entry => entry.Key.StartsWith(prefix, StringComparison.Ordinal)))
        {
            var name = entry.Key[prefix.Length..];
            var session = LeaseId.FromText(entry.Session);
            var key = new StoredKey(
                name,
                StoredText.Decode(entry.Value),
                entry.ModifyIndex,
                entry.CreateIndex,
                session
            );
            byName[name] = new ConsulEntry(key, entry.Flags);
        }

        return new ConsulListing(index, byName.ToImmutable());
    }

    public StoredKey? Find(string name) => Entries.GetValueOrDefault(name)?.Key;

    public DcsVersion GetVersion(string name) => new(Find(name)?.ModRevision ?? 0);

    /// <summary>
    /// Returns whether <paramref name="later"/> can follow this listing only if Consul has lost data.
    /// </summary>
    /// <remarks>
    /// Every write after this listing has a higher index, so a key with an index up to <see cref="Index"/> must be in
    /// this listing too. A lower index of the whole listing proves nothing: the index decreases when Consul removes the
    /// tombstone of a deleted key.
    /// </remarks>
    public bool IsRolledBackIn(ConsulListing later) =>
        later.Entries.IsEmpty
            ? later.Index < Index && !Entries.IsEmpty
            : later.Entries.Values.Any(entry => entry.Key.ModRevision <= Index && entry.Key != Find(entry.Key.Name));
}
