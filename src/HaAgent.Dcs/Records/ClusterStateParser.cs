using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;

namespace HaAgent.Dcs.Records;

/// <summary>Turns all keys of a cluster into one state. Unknown keys and fields are ignored. An invalid value counts as missing.</summary>
public static class ClusterStateParser
{
    /// <param name="keys">Names without the cluster's prefix, e.g. <c>members/n0</c>.</param>
    public static ClusterState Parse(
        IEnumerable<(string Key, string Value, long ModRevision, long CreateRevision, long Lease)> keys) =>
        Parse(keys.Select(key => new StoredKey(key.Key, key.Value, key.ModRevision, key.CreateRevision, key.Lease)));

    /// <param name="earlier">Members whose keys are the same as there are not read again; null: all are read.</param>
    internal static ClusterState Parse(
        IEnumerable<StoredKey> keys, ClusterState? earlier = null, ulong clusterId = 0, long epoch = 0)
    {
        var byName = keys.ToDictionary(key => key.Name, StringComparer.Ordinal);
        StoredKey? Find(string name) => byName.GetValueOrDefault(name);
        return new()
        {
            Initialize = Find(DcsKeys.Initialize)?.Value,
            Config = Find(DcsKeys.Config) is { } config ? ReadConfig(config) : null,
            ConfigVersion = new(Find(DcsKeys.Config)?.ModRevision ?? 0),
            InitializeVersion = new(Find(DcsKeys.Initialize)?.ModRevision ?? 0),
            Leader = Find(DcsKeys.Leader) is { } leader ? LeaderRecord.Read(leader) : null,
            Members = ReadMembers(byName.Values, earlier),
            Failover = Find(DcsKeys.Failover) is { } failover ? FailoverRecord.Read(failover) : FailoverRequest.None,
            Sync = Find(DcsKeys.Sync) is { } sync ? SyncRecord.Read(sync) : SyncState.Off,
            History = Find(DcsKeys.History) is { } history ? HistoryRecord.Read(history) : null,
            Status = StatusRecord.Read(Find(DcsKeys.Status), Find(DcsKeys.LegacyOptime)),
            RecreatedSlots = RecreatedSlotsRecord.Read(Find(DcsKeys.RecreatedSlots)),
            Failsafe = Find(DcsKeys.Failsafe) is { } failsafe ? FailsafeRecord.Read(failsafe) : null,
            FailsafeVersion = new(Find(DcsKeys.Failsafe)?.ModRevision ?? 0),
            Timelines = Find(DcsKeys.Timelines) is { } timelines ? TimelineNumbersRecord.Read(timelines) : TimelineNumbers.None,
            Mark = new(clusterId, MarkRevision(byName.Values)),
            Epoch = epoch,
        };
    }

    private static long MarkRevision(IEnumerable<StoredKey> keys) =>
        keys.Where(key => DcsKeys.CountsForMark(key.Name)).Select(key => key.ModRevision).DefaultIfEmpty().Max();

    private static ConfigDocument? ReadConfig(StoredKey key) =>
        DynamicDocument.Parse(key.Value) is null ? null : new(key.Value, new(key.ModRevision));

    private static ImmutableArray<Member> ReadMembers(IEnumerable<StoredKey> keys, ClusterState? earlier)
    {
        var members = ImmutableArray.CreateBuilder<Member>();
        foreach (var key in keys)
        {
            if (DcsKeys.TryMember(key.Name, out var name))
            {
                members.Add(earlier?.Find(name) is { } known && MemberRecord.WasReadFrom(known, key) ? known : MemberRecord.Read(name, key));
            }
        }

        members.Sort((a, b) => string.CompareOrdinal(a.Name.Value, b.Name.Value));
        return members.ToImmutable();
    }
}
