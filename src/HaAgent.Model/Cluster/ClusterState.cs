using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Model.Formats;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Cluster;

/// <summary>A consistent snapshot of all DCS keys of this cluster.</summary>
public sealed record ClusterState
{
    public static readonly ClusterState Empty = new();

    /// <summary>
    /// The value of <c>/initialize</c>: null if the key is absent, empty during a bootstrap, and otherwise the system
    /// identifier in decimal. The value is not validated; see <see cref="HasValidInitialize"/>.
    /// </summary>
    public string? Initialize { get; init; }

    /// <summary>The dynamic configuration; null when the key is absent or does not hold a JSON object.</summary>
    public ConfigDocument? Config { get; init; }

    /// <summary>The version of <c>/config</c>, even if its value is invalid.</summary>
    public DcsVersion ConfigVersion { get; init; }

    /// <summary>The version of <c>/initialize</c>.</summary>
    public DcsVersion InitializeVersion { get; init; }

    /// <summary>The leader key; null if the key is absent or holds an empty name.</summary>
    public LeaderKey? Leader { get; init; }

    /// <summary>
    /// The version of the leader key if it is orphaned; otherwise null. No agent writes such a key, and it may never
    /// expire: it has no lease, no valid name, or the lease of another member than the one that it names.
    /// </summary>
    public DcsVersion? OrphanedLeaderVersion { get; init; }

    /// <summary>
    /// Why the last leader key disappeared. Null while there is a leader, if the backend has not seen one, and in the
    /// result of a read that bypasses the cache.
    /// </summary>
    public VanishedLock? VanishedLock { get; init; }

    /// <summary>All members, sorted by name in ordinal order.</summary>
    public ImmutableArray<Member> Members { get; init; } = [];

    public FailoverRequest Failover { get; init; } = FailoverRequest.None;

    public SyncState Sync { get; init; } = SyncState.Off;

    /// <summary>The timeline history in <c>/history</c>; null if the key is absent.</summary>
    public ImmutableArray<HistoryLine>? History { get; init; }

    /// <summary>The text of <c>/history</c>; null if the key is absent.</summary>
    public string? HistoryJson { get; init; }

    public ClusterStatus Status { get; init; } = ClusterStatus.Empty;

    /// <summary>
    /// The API URLs in <c>/failsafe</c>, by member name; null if the key is absent or is not a JSON object.
    /// </summary>
    public ImmutableSortedDictionary<string, string>? Failsafe { get; init; }

    /// <summary>The version of <c>/failsafe</c>, even if its value is invalid.</summary>
    public DcsVersion FailsafeVersion { get; init; }

    public TimelineNumbers Timelines { get; init; } = TimelineNumbers.None;

    public RecreatedSlots RecreatedSlots { get; init; } = RecreatedSlots.None;

    /// <summary>The version of <c>/haagent/voluntary_failover</c>; see <see cref="VoluntaryFailover"/>.</summary>
    public DcsVersion VoluntaryFailoverVersion { get; init; }

    /// <summary>
    /// The version of <c>/haagent/challenge</c>. A synchronous standby creates that key when the leader's host does not
    /// respond, and any member that knows the host to be alive deletes it. The value is the standby's name.
    /// </summary>
    public DcsVersion ChallengeVersion { get; init; }

    /// <summary>The primaries in <c>/haagent/deposed</c>, oldest first.</summary>
    public ImmutableArray<DeposedPrimary> Deposed { get; init; } = [];

    /// <summary>The version of <c>/haagent/deposed</c>, even if its value is invalid.</summary>
    public DcsVersion DeposedVersion { get; init; }

    /// <summary>The connection poolers that a leader has paused; null if the key is absent or unreadable.</summary>
    public PoolerPause? PoolerPause { get; init; }

    /// <summary>The version of <c>/haagent/pooler_pause</c>, even if its value is invalid.</summary>
    public DcsVersion PoolerPauseVersion { get; init; }

    /// <summary>The last recovery from a lost quorum; null if the key is absent or unreadable.</summary>
    public QuorumRecovery? Recovery { get; init; }

    /// <summary>Whether this snapshot comes from the DCS that <see cref="Recovery"/> has replaced.</summary>
    public bool IsAbandoned => Recovery is { IsCopy: true } && Recovery.AbandonedDcs == Mark.ClusterId;

    /// <summary>Whether this is the new DCS of a recovery, restored from a snapshot under the old one's ID.</summary>
    public bool HasRegainedAbandonedId => Recovery is { IsCopy: false } && Recovery.AbandonedDcs == Mark.ClusterId;

    public OperationRecords Operations { get; init; } = OperationRecords.None;

    /// <summary>
    /// The keys whose name or value is invalid. For each of them, the corresponding property holds a safe substitute.
    /// </summary>
    public ImmutableArray<UnreadableRecord> Unreadable { get; init; } = [];

    /// <summary>
    /// The high-water mark of this snapshot. A decrease reveals a DCS rollback, such as a restore from a backup.
    /// </summary>
    public DcsMark Mark { get; init; }

    /// <summary>
    /// A number that changes when the DCS client detects that the DCS was restored or replaced, for example because
    /// etcd's Raft term decreased. Values are comparable only within one process.
    /// </summary>
    public long Epoch { get; init; }

    /// <summary>
    /// The highest timeline ID that the DCS shows as used or reserved; at least 1. Unlike
    /// <see cref="LastPrimaryTimeline"/>, it includes an ID that was reserved for a promotion, which may never start.
    /// </summary>
    public Timeline HighestTimeline => Timeline.Max(new Timeline(1), Timelines.Highest, LastPrimaryTimeline);

    /// <summary>
    /// The timeline of the last primary according to the DCS; unknown if it shows none. Unlike
    /// <see cref="HistoryTimeline"/>, it includes a primary that has written <c>/status</c> but not yet
    /// <c>/history</c>.
    /// </summary>
    public Timeline LastPrimaryTimeline => Timeline.Max(HistoryTimeline, Status.Timeline);

    /// <summary>
    /// The timeline that the current leader writes or has reserved; unknown if it has published neither. Unlike
    /// <see cref="LastPrimaryTimeline"/>, it is not that of the previous primary while a new leader is being promoted.
    /// </summary>
    public Timeline LeaderTimeline =>
        LeaderMember switch
        {
            { HasPrimaryRole: true, Timeline.IsKnown: true } leader => leader.Timeline,
            { HasPrimaryRole: true } => HighestTimeline,
            _ when Timelines.Reservation?.Member == LeaderName => Timelines.Highest,
            _ => Timeline.Unknown,
        };

    /// <summary>The last primary if an early takeover has deposed it; otherwise none.</summary>
    public NodeName DeposedLeader => FindDeposed(Initialize, LastPrimaryTimeline)?.Member ?? NodeName.None;

    public NodeName LeaderName => Leader?.Name ?? NodeName.None;

    public bool IsUnlocked => Leader is null;

    /// <summary>Whether the leader has consented to an early takeover, and has a standby with every commit.</summary>
    public bool AllowsTakeover =>
        LeaderMember is { IsReadyForTakeover: true, ObservesTakeover: false }
        && Sync is { Quorum: 0, Voters.IsEmpty: false }
        && Sync.Leader == LeaderName;

    public bool IsUnreadable(DcsRecord record) => !Unreadable.IsEmpty && Unreadable.Any(key => key.Record == record);

    /// <summary>
    /// Returns the key if a later version has written it, so that it must not be changed; otherwise null.
    /// </summary>
    public NewerRecord? FindNewer(DcsRecord record) => Unreadable.FirstOrDefault(key => key.Record == record)?.Newer;

    /// <summary>Returns the keys that a later version has written.</summary>
    public IEnumerable<NewerRecord> GetNewerRecords() =>
        Unreadable.IsEmpty ? [] : Unreadable.Select(key => key.Newer).OfType<NewerRecord>();

    /// <summary>
    /// Returns the names in <c>/failsafe</c> that may belong to a primary without DCS access: those whose member key is
    /// missing or unreadable, or still shows a running primary.
    /// </summary>
    public IEnumerable<string> GetAbsentFailsafeMembers() =>
        Failsafe?.Keys.Where(name =>
            FindMember(new(name)) is not { } member || member.IsActivePrimary || member.IsUnreadable
        )
        ?? [];

    /// <summary>Returns the primary of a timeline if an early takeover has deposed it; otherwise null.</summary>
    public DeposedPrimary? FindDeposed(string? systemIdentifier, Timeline timeline) =>
        Deposed.LastOrDefault(entry => entry.SystemIdentifier == systemIdentifier && entry.Timeline == timeline);

    /// <summary>
    /// Returns the replica from which a member with these tags streams, or null if the member follows the leader.
    /// </summary>
    public Member? FindCascadeSource(NodeName name, Tags tags) =>
        tags.ReplicateFrom == LeaderName || IsInCascadeCycle(name, tags) ? null : FindMember(tags.ReplicateFrom);

    /// <summary>Returns whether the <c>replicatefrom</c> tags lead back to a member, and not to the leader.</summary>
    public bool IsInCascadeCycle(NodeName name, Tags tags)
    {
        var source = tags.ReplicateFrom;
        for (var step = 0; step < Members.Length && source != name && source != LeaderName; step++)
        {
            source = FindMember(source)?.Tags.ReplicateFrom ?? NodeName.None;
        }

        return source == name;
    }

    public Member? FindMember(NodeName name)
    {
        foreach (var member in Members)
        {
            if (member.Name == name)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>
    /// The member that holds the leader lock; null if there is no leader. If the leader's member key is missing, only
    /// the member's name is set.
    /// </summary>
    public Member? LeaderMember =>
        Leader is { } leader ? FindMember(leader.Name) ?? new Member { Name = leader.Name } : null;

    /// <summary>Whether <see cref="Initialize"/> holds a system identifier.</summary>
    public bool HasValidInitialize => IsSystemIdentifier(Initialize);

    /// <summary>Whether the text is a decimal system identifier: at least ten digits and at most 64 bits.</summary>
    public static bool IsSystemIdentifier(string? text) =>
        text is { Length: >= 10 and <= 20 }
        && text.AsSpan().IndexOfAnyExceptInRange('0', '9') < 0
        && ulong.TryParse(text, CultureInfo.InvariantCulture, out _);

    /// <summary>
    /// The timeline to which <c>/history</c> leads. It is 1 if that key is empty, and unknown if the key is absent or
    /// its last line has no valid timeline. After a promotion, it can be older than <see cref="LastPrimaryTimeline"/>.
    /// </summary>
    /// <remarks>
    /// A history line names only the parent timeline. The child has the next ID unless that ID was already in use, in
    /// which case <see cref="Timelines"/> records the actual ID.
    /// </remarks>
    public Timeline HistoryTimeline =>
        History switch
        {
            null => Timeline.Unknown,
            { IsEmpty: true } => new Timeline(1),
            { } lines when !lines[^1].ParentTimeline.IsKnown => Timeline.Unknown,
            { } lines when Timelines.DescribesTimelineAfter(lines[^1]) => Timelines.Current,
            { } lines => new Timeline(lines[^1].ParentTimeline.Value + 1),
        };

    /// <summary>
    /// Whether the position reaches the final LSN that a primary published when it stopped, and no later timeline has
    /// been started or reserved.
    /// </summary>
    public bool IsFinalLsnReachedAt(WalPosition position) =>
        Status is { FinalTimeline.IsKnown: true, Optime.IsKnown: true }
        && position.Timeline == Status.FinalTimeline
        && position.Timeline >= HighestTimeline
        && position.Lsn >= Status.Optime;

    /// <summary>Returns the names of the slots of the members, including those that have recently left.</summary>
    public IEnumerable<string> GetMemberSlotNames() =>
        Members.Select(member => member.Name.ToSlotName()).Concat(Status.RetainSlots);

    /// <summary>Whether <c>/history</c> records the switch point at which the timeline ended.</summary>
    public bool HasSwitchPointFor(Timeline timeline) =>
        History is { } lines && lines.Any(line => line.ParentTimeline == timeline);

    /// <summary>
    /// Whether <c>/history</c> shows that the position is not part of the cluster's history: the position is past the
    /// switch point of its timeline, or the cluster skipped that timeline.
    /// </summary>
    /// <remarks>
    /// The result is false if the history, the timeline or the position is unknown. Callers then compare only LSNs, as
    /// Patroni does.
    /// </remarks>
    public bool IsOnAbandonedBranch(Timeline timeline, Lsn position) =>
        timeline.IsKnown
        && position.IsKnown
        && History is { } lines
        && (
            lines.Any(line => line.ParentTimeline == timeline && position > line.SwitchPoint)
            || WasSkipped(timeline, lines)
        );

    /// <summary>
    /// Whether the cluster's history skips the timeline ID. Such an ID was used by a server whose WAL the cluster did
    /// not adopt.
    /// </summary>
    private bool WasSkipped(Timeline timeline, ImmutableArray<HistoryLine> lines) =>
        !lines.IsEmpty
        && timeline > lines[0].ParentTimeline
        && timeline < HistoryTimeline
        && !lines.Any(line => line.ParentTimeline == timeline);
}
