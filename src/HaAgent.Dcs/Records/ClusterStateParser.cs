using System.Collections.Immutable;
using System.Text.Json.Serialization.Metadata;
using HaAgent.Model.Cluster;
using HaAgent.Model.Cluster.Records;
using HaAgent.Model.Formats;
using HaAgent.Model.Operations;

namespace HaAgent.Dcs.Records;

/// <summary>
/// Parses all keys of a cluster into a <see cref="ClusterState"/>. Unknown keys and fields are ignored.
/// </summary>
/// <remarks>The parser never throws. Each invalid key is listed in <see cref="ClusterState.Unreadable"/>.</remarks>
internal static class ClusterStateParser
{
    /// <summary>The keys are parsed on the thread that renews the lease, so a larger value is unreadable.</summary>
    private static readonly DocumentSize RecordLimit = new(512 << 10, 10_000);

    /// <summary>Parses the keys.</summary>
    /// <param name="previous">
    /// The previous result, or null. It supplies the last valid value for some unreadable keys, and unchanged member
    /// keys are taken from it without being parsed again. The cause of a missing leader key is derived from it too.
    /// </param>
    public static ClusterState Parse(
        IEnumerable<StoredKey> keys,
        ClusterState? previous = null,
        ulong clusterId = 0,
        long epoch = 0,
        DcsVoters? voters = null
    )
    {
        var byName = keys.ToDictionary(key => key.Name, ToRecordValue, StringComparer.Ordinal);
        RecordValue? Find(string name) => byName.GetValueOrDefault(name);
        var problems = new RecordProblems(DcsKeys.FindRecord);
        if (Find(DcsKeys.Renewal) is { } renewal)
        {
            problems.AddIfTooNew(renewal); // The lock reads this key itself.
        }

        // Do not reuse values from before the DCS was restored or replaced.
        var last = previous?.Epoch == epoch && previous.Mark.ClusterId == clusterId ? previous : ClusterState.Empty;
        var state = new ClusterState
        {
            Initialize = Find(DcsKeys.Initialize) is { } initialize ? ReadInitialize(initialize, problems) : null,
            Config = Find(DcsKeys.Config) is { } config ? ReadConfig(config, last.Config, problems) : null,
            ConfigVersion = Find(DcsKeys.Config)?.Version ?? DcsVersion.Absent,
            InitializeVersion = Find(DcsKeys.Initialize)?.Version ?? DcsVersion.Absent,
            Leader = Find(DcsKeys.Leader) is { } leader ? LeaderRecord.Read(leader, problems) : null,
            Members = ReadMembers(keys, last, problems),
            Failover = Find(DcsKeys.Failover) is { } failover
                ? FailoverRecord.Read(failover, problems)
                : FailoverRequest.None,
            Sync = Find(DcsKeys.Sync) is { } sync ? SyncRecord.Read(sync, problems) : SyncState.Off,
            History = Find(DcsKeys.History) is { } history ? ReadHistory(history, last, problems) : null,
            HistoryJson = Find(DcsKeys.History)?.Value,
            Status = StatusRecord.Read(Find(DcsKeys.Status), last.Status, problems),
            RecreatedSlots = RecreatedSlotsRecord.Read(Find(DcsKeys.RecreatedSlots), last.RecreatedSlots, problems),
            Failsafe = Find(DcsKeys.Failsafe) is { } failsafe ? FailsafeRecord.Read(failsafe, problems) : null,
            FailsafeVersion = Find(DcsKeys.Failsafe)?.Version ?? DcsVersion.Absent,
            Timelines = Find(DcsKeys.Timelines) is { } timelines
                ? TimelineNumbersRecord.Read(timelines, last.Timelines, problems)
                : TimelineNumbers.None,
            VoluntaryFailoverVersion = Find(DcsKeys.VoluntaryFailover)?.Version ?? DcsVersion.Absent,
            ChallengeVersion = Find(DcsKeys.Challenge)?.Version ?? DcsVersion.Absent,
            Deposed = DeposedRecord.Read(Find(DcsKeys.Deposed), last.Deposed, problems),
            DeposedVersion = Find(DcsKeys.Deposed)?.Version ?? DcsVersion.Absent,
            PoolerPause = PoolerPauseRecord.Read(Find(DcsKeys.PoolerPause), problems),
            PoolerPauseVersion = Find(DcsKeys.PoolerPause)?.Version ?? DcsVersion.Absent,
            Recovery = RecoveryRecord.Read(Find(DcsKeys.Recovery), problems),
            Operations = ReadOperations(Find, last.Operations, problems),
            Mark = new DcsMark(clusterId, GetMarkVersion(byName.Values), voters),
            Epoch = epoch,
            Unreadable = problems.All, // Must be last: the calls above add the problems.
        };
        return state with
        {
            VanishedLock = VanishedLockDetector.Detect(previous, state),
            OrphanedLeaderVersion =
                Find(DcsKeys.Leader) is { } stored && LeaderRecord.IsOrphaned(stored, state.Members)
                    ? stored.Version
                    : null,
        };
    }

    private static RecordValue ToRecordValue(StoredKey key)
    {
        var record = new RecordValue(key.Name, key.Value, new(key.ModRevision), new(key.CreateRevision), key.Lease);
        return key.Name switch
        {
            DcsKeys.Config => record, // ConfigDocument reads the settings that fit.
            DcsKeys.History => record.Within(HistoryRecord.SizeLimit),
            _ => record.Within(RecordLimit),
        };
    }

    /// <summary>The history can be long and rarely changes, so it is not parsed again with every other key.</summary>
    private static ImmutableArray<HistoryLine>? ReadHistory(RecordValue key, ClusterState last, RecordProblems problems)
    {
        var isUnchanged = key.Value == last.HistoryJson && !last.IsUnreadable(DcsRecord.History);
        return isUnchanged ? last.History : HistoryRecord.Read(key, last.History, problems);
    }

    private static DcsVersion GetMarkVersion(IEnumerable<RecordValue> keys) =>
        keys.Where(key => DcsKeys.IsPartOfMark(key.Name))
            .Select(key => key.Version)
            .DefaultIfEmpty()
            .MaxBy(version => version.ToNumber());

    private static OperationRecords ReadOperations(
        Func<string, RecordValue?> find,
        OperationRecords last,
        RecordProblems problems
    )
    {
        // The last valid state stays in force, but no step of an unreadable operation may run.
        var none = OperationRecords.None;
        var json = OperationJson.Default;
        return new(
            Read(DcsKeys.LastingState, json.LastingState, none.State) ?? last.State,
            Read(DcsKeys.Operation, json.RunbookRecord, none.Runbook) ?? none.Runbook,
            Read(DcsKeys.Backup, json.BackupRecord, none.Backups) ?? none.Backups
        )
        {
            StateVersion = find(DcsKeys.LastingState)?.Version ?? DcsVersion.Absent,
            RunbookVersion = find(DcsKeys.Operation)?.Version ?? DcsVersion.Absent,
            BackupsVersion = find(DcsKeys.Backup)?.Version ?? DcsVersion.Absent,
        };

        T? Read<T>(string name, JsonTypeInfo<T> type, T absent)
            where T : VersionedRecord
        {
            if (find(name) is not { } key)
            {
                return absent;
            }

            // Only the lasting state decides which server may accept writes.
            if (name == DcsKeys.LastingState && problems.AddIfTooNew(key))
            {
                return null;
            }

            if (JsonInput.Deserialize(key.Value, type) is { } record && record.IsSupported())
            {
                return record;
            }

            problems.Add(key, "the value does not have a format that this version knows");
            return null;
        }
    }

    private static string ReadInitialize(RecordValue key, RecordProblems problems)
    {
        if (key.Value.Length == 0 || ClusterState.IsSystemIdentifier(key.Value))
        {
            return key.Value;
        }

        problems.Add(key, "the value is not a PostgreSQL system identifier");
        return PrintableText.Excerpt(key.Value);
    }

    private static ConfigDocument? ReadConfig(RecordValue key, ConfigDocument? last, RecordProblems problems)
    {
        // Check only that the value is a JSON object. Individual settings are validated later, so that one invalid
        // setting does not make the whole key unreadable.
        if (key.Value == last?.Json)
        {
            return last with { Version = key.Version };
        }

        if (new ConfigDocument(key.Value, key.Version) is { IsObject: true } config)
        {
            return config;
        }

        problems.Add(key, "the value is not a JSON object");
        return null;
    }

    private static ImmutableArray<Member> ReadMembers(
        IEnumerable<StoredKey> keys,
        ClusterState last,
        RecordProblems problems
    )
    {
        var members = ImmutableArray.CreateBuilder<Member>();
        var known = last.Members.ToLookup(member => member.Name);
        foreach (var key in keys)
        {
            if (!DcsKeys.TryParseMemberKey(key.Name, out var name))
            {
                continue;
            }

            if (PrintableText.IsName(name.Value))
            {
                var member = MemberRecord.Read(name, ToRecordValue(key), known[name].FirstOrDefault(), problems);
                members.Add(
                    member.KubernetesNode == key.KubernetesNode
                        ? member
                        : member with
                        {
                            KubernetesNode = key.KubernetesNode,
                        }
                );
            }
            else
            {
                problems.Add(ToRecordValue(key), "the name of the key is not a member name");
            }
        }

        members.Sort((a, b) => string.CompareOrdinal(a.Name.Value, b.Name.Value));
        return members.ToImmutable();
    }
}
