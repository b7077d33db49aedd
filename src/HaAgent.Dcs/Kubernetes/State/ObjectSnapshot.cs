using System.Collections.Immutable;
using HaAgent.Dcs.Kubernetes.Client;
using HaAgent.Dcs.Kubernetes.Options;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Values;

namespace HaAgent.Dcs.Kubernetes.State;

/// <summary>The cluster's Pods and objects at one moment, and the keys that they stand for.</summary>
/// <remarks>
/// Several records share the version of an object, which therefore serves only for compare-and-set. The version of a
/// key is the version of its object in which this process first saw the record's last write.
/// </remarks>
internal sealed record ObjectSnapshot(KubernetesOptions Options)
{
    public const string PodResource = "pods";

    public string Scope { get; init; } = Options.Scope;

    public ObjectSet Pods { get; private init; } = ObjectSet.Empty;

    public ObjectSet Objects { get; private init; } = ObjectSet.Empty;

    public bool IsLoaded => Pods.ListedAt is not null && Objects.ListedAt is not null;

    public bool IsInitialized => this[StateObject.Config][DcsKeys.GetName(DcsRecord.Initialize)] is { Length: > 0 };

    public ObservedLock Lock { get; private init; } = ObservedLock.None;

    /// <summary>The member records, including those that have expired.</summary>
    public ImmutableArray<ObservedMember> Members { get; private init; } = [];

    public IEnumerable<StoredKey> Keys => Entries.Select(entry => entry.Key);

    /// <summary>Rises with each snapshot.</summary>
    public long Sequence { get; private init; }

    /// <summary>Rises when the API server's storage was restored, or <see cref="ClusterId"/> has changed.</summary>
    public long Epoch { get; private init; }

    /// <summary>
    /// A hash of the UID of the <c>config</c> object. A backup tool creates objects with old contents but higher
    /// versions, so only the new UID shows the rollback.
    /// </summary>
    public ulong ClusterId => unchecked((ulong)LeaseId.FromText(this[StateObject.Config].Metadata.Uid).Fingerprint);

    /// <summary>When a read can next prove that the lock or a member record has expired.</summary>
    public Instant NextExpiry =>
        Members
            .Where(member => !member.IsExpired)
            .Select(member => member.ExpiresAt)
            .Aggregate(Lock.IsExpired ? Instant.Never : Lock.ExpiresAt, Instant.Min);

    public ApiObject OwnPod => Pods[Options.Self.Value];

    /// <summary>Whether a new Pod has taken the name of the force-deleted Pod in which this process runs.</summary>
    public bool IsOwnPodReplaced => OwnPod.Exists && OwnPod.Metadata.Uid != FirstPodUid;

    private string? FirstPodUid { get; init; }

    private ImmutableArray<Entry> Entries { get; init; } = [];

    public ApiObject this[StateObject kind] => Objects[GetName(kind, Scope, Options.UsesEndpoints)];

    public static string GetName(StateObject kind, string scope, bool usesEndpoints) =>
        kind switch
        {
            StateObject.Config => $"{scope}-config",
            StateObject.Sync => $"{scope}-sync",
            StateObject.Failover => $"{scope}-failover",
            _ => usesEndpoints ? scope : $"{scope}-leader",
        };

    public ObjectSet GetSet(string resource) => resource == PodResource ? Pods : Objects;

    public ObservedMember? FindMember(string name) => Members.FirstOrDefault(member => member.Pod.Name == name);

    public StoredKey? FindKey(DcsRecord record) => Keys.FirstOrDefault(key => key.Name == DcsKeys.GetName(record));

    public DcsVersion GetVersion(DcsRecord record) => new(FindKey(record)?.ModRevision ?? 0);

    /// <summary>Returns the snapshot after a change of the Pods or the objects.</summary>
    /// <param name="ownLease">The lease of this process.</param>
    public ObjectSnapshot Observe(string resource, ObjectSet set, Instant now, TimeSpan ttl, LeaseId ownLease)
    {
        var kept = set.Epoch == GetSet(resource).Epoch ? this : ForgetAll(set.Epoch);
        var next = resource == PodResource ? kept with { Pods = set } : kept with { Objects = set };
        if (!next.IsLoaded)
        {
            return next;
        }

        var observation = new WatchContext(now, ttl, Options.Self, next.Pods, next.Objects);

        // The status of a cluster that was removed must not return with its lock.
        var lastLock = next[StateObject.Config].Exists ? Lock : Lock.WithoutOtherRecords();
        if (!IsLoaded && next.IsInitialized)
        {
            // The cluster has had a leader, so a record that is missing now was deleted.
            lastLock = lastLock with { LostAt = now };
        }

        var leader = lastLock.Observe(next[StateObject.Leader], observation);
        var members =
            from member in next.Pods.Items.Values.Select(ParseMember).OfType<ObservedMember>()
            let isInherited = member.Pod.Name == Options.Self.Value && member.Lease != ownLease
            select member.Observe(FindMember(member.Pod.Name), leader, isInherited, observation);
        next = next with
        {
            Lock = leader,
            Members = [.. members],
            FirstPodUid = FirstPodUid ?? next.OwnPod.Metadata.Uid,
            Sequence = Sequence + 1,
            Epoch = !IsLoaded || next.ClusterId != ClusterId ? Epoch + 1 : Epoch,
        };
        var entries = RecordLayout
            .All.Select(next.ReadRecord)
            .Concat(next.Members.Select(next.ReadMember))
            .OfType<Entry>();
        return next with { Entries = [.. entries.Select(entry => Entries.FirstOrDefault(entry.IsSameWrite, entry))] };
    }

    /// <summary>
    /// Discards the Pods and the objects after the API server's storage was restored, so that both are listed before
    /// the next state is published. Otherwise the rollback of the Pods would be taken for a new write of the members.
    /// </summary>
    private ObjectSnapshot ForgetAll(long setEpoch)
    {
        var empty = ObjectSet.Empty with { Epoch = setEpoch };
        return this with { Pods = empty, Objects = empty, Lock = ObservedLock.None, Members = [], Entries = [] };
    }

    private ObservedMember? ParseMember(ApiObject pod) =>
        Members.FirstOrDefault(member => ReferenceEquals(member.Pod, pod)) ?? ObservedMember.Read(pod);

    private Entry? ReadRecord(RecordLayout layout)
    {
        var home = this[layout.Home];
        var version = home.Exists ? home.Version : Objects.NewestVersion;
        if (layout.Record == DcsRecord.Leader)
        {
            return Lock.Holder is { } holder
                ? new(new(layout.KeyName, holder, version, Lock.TransitionCount + 1, Lock.Lease), WriteId: null)
                : null;
        }

        var annotations = layout.Home == StateObject.Leader ? Lock.Annotations : home.Annotations;
        var value = layout.Read(annotations) ?? (layout.Record == DcsRecord.Sync ? GetSubstituteForSync() : null);
        return value is null
            ? null
            : new(
                new(layout.KeyName, value, version, CreateRevision: 1, LeaseId.None),
                annotations.GetValueOrDefault(layout.WriteIdName)
            );
    }

    /// <summary>
    /// Agents clear <c>sync</c>, but never delete its object. If that is gone, only the last leader is known to have
    /// every commit.
    /// </summary>
    private string? GetSubstituteForSync()
    {
        if (this[StateObject.Sync].Exists)
        {
            return "{}";
        }

        return this[StateObject.Config].Exists && Lock.LastHolder is { } leader
            ? SyncRecord.Write(new(leader), quorum: 0, standbys: [])
            : null;
    }

    private Entry? ReadMember(ObservedMember member)
    {
        // A record that outlives the lock must not share its lease, which would suggest that the lock was released.
        var lease = Lock.IsExpired && member.Lease == Lock.Lease ? LeaseId.FromText(member.Digest) : member.Lease;
        var name = DcsKeys.GetMemberKeyName(new(member.Pod.Name));
        var key = new StoredKey(name, member.Json, member.Pod.Version, CreateRevision: 1, lease)
        {
            KubernetesNode = member.Pod.Spec?.NodeName,
        };
        return member.IsExpired ? null : new(key, WriteId: null);
    }

    private sealed record Entry(StoredKey Key, string? WriteId)
    {
        public bool IsSameWrite(Entry other) =>
            WriteId == other.WriteId && Key == other.Key with { ModRevision = Key.ModRevision };
    }
}
