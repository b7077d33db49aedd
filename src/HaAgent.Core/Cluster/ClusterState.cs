using System.Collections.Immutable;
using System.Globalization;
using HaAgent.Core.Model;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster;

/// <summary>Opaque version of one key, for compare-and-set. Zero: the key was absent.</summary>
public readonly record struct DcsVersion(long Value)
{
    public static readonly DcsVersion Absent;
}

/// <summary>One consistent picture of everything the store holds for this cluster.</summary>
public sealed record ClusterState
{
    public static readonly ClusterState Empty = new();

    /// <summary>Null: no key. Empty: a bootstrap is running. Else, if valid, the system identifier in decimal.</summary>
    public string? Initialize { get; init; }

    /// <summary>The dynamic configuration; null when the key is absent or does not hold a JSON object.</summary>
    public ConfigDocument? Config { get; init; }

    /// <summary>Of the key of the dynamic configuration, whatever it holds.</summary>
    public DcsVersion ConfigVersion { get; init; }

    /// <summary>Of the key behind <see cref="Initialize"/>.</summary>
    public DcsVersion InitializeVersion { get; init; }

    /// <summary>Null when nobody holds the leader key (absent, or present with an empty name).</summary>
    public LeaderKey? Leader { get; init; }

    /// <summary>All members, by name in ordinal order.</summary>
    public ImmutableArray<Member> Members { get; init; } = [];

    public FailoverRequest Failover { get; init; } = FailoverRequest.None;

    public SyncState Sync { get; init; } = SyncState.Off;

    /// <summary>Null when the key is absent; empty for <c>[]</c>.</summary>
    public ImmutableArray<HistoryLine>? History { get; init; }

    public ClusterStatus Status { get; init; } = ClusterStatus.Empty;

    /// <summary>Member name to API URL; null when the key is absent or does not hold an object.</summary>
    public ImmutableSortedDictionary<string, string>? Failsafe { get; init; }

    /// <summary>Of the key behind <see cref="Failsafe"/>, whatever it holds.</summary>
    public DcsVersion FailsafeVersion { get; init; }

    public TimelineNumbers Timelines { get; init; } = TimelineNumbers.None;

    public RecreatedSlots RecreatedSlots { get; init; } = RecreatedSlots.None;

    /// <summary>The keys that could not be read. The other properties hold safe substitutes for them.</summary>
    public ImmutableArray<UnreadableRecord> Unreadable { get; init; } = [];

    public DcsMark Mark { get; init; }

    /// <summary>
    /// Changes when the DCS client finds that the DCS was replaced, for example by a lower Raft term. Values are
    /// comparable only within one process.
    /// </summary>
    public long Epoch { get; init; }

    /// <summary>The highest timeline of which any record knows, including one that is only reserved.</summary>
    public Timeline HighestTimeline => Timeline.Max(new(1), Timelines.Highest, ClusterTimeline, Status.Timeline);

    public NodeName LeaderName => Leader?.Name ?? NodeName.Nobody;

    public bool IsUnlocked => Leader is null;

    public bool IsUnreadable(DcsRecord record) => !Unreadable.IsEmpty && Unreadable.Any(key => key.Record == record);

    public Member? Find(NodeName name)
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

    /// <summary>The member that holds the lock; a stub with that name when its own key is missing.</summary>
    public Member? LeaderMember => Leader is { } leader ? Find(leader.Name) ?? new Member { Name = leader.Name } : null;

    /// <summary>True for a decimal system identifier: at least ten digits, and at most 64 bits.</summary>
    public bool HasValidInitialize => IsSystemIdentifier(Initialize);

    /// <inheritdoc cref="HasValidInitialize"/>
    public static bool IsSystemIdentifier(string? text) =>
        text is { Length: >= 10 and <= 20 }
        && text.AsSpan().IndexOfAnyExceptInRange('0', '9') < 0
        && ulong.TryParse(text, CultureInfo.InvariantCulture, out _);

    /// <summary>The timeline that the last leader was on: unknown without <c>/history</c>, 1 for an empty list.</summary>
    /// <remarks>The history names only the parent. Its successor has the next number, unless that one was taken already.</remarks>
    public Timeline ClusterTimeline =>
        History switch
        {
            null => Timeline.Unknown,
            { IsEmpty: true } => new(1),
            { } lines when !lines[^1].ParentTimeline.IsKnown => Timeline.Unknown,
            { } lines => Timelines.Continues(lines[^1]) ? Timelines.Current : new(lines[^1].ParentTimeline.Value + 1),
        };

    /// <summary><c>/history</c> has a line on where this timeline ended.</summary>
    public bool TellsTheEndOf(Timeline timeline) =>
        History is { } lines && lines.Any(line => line.ParentTimeline == timeline);

    /// <summary>By <c>/history</c> the cluster went on from an earlier point of this timeline: what is there beyond is not the cluster's.</summary>
    /// <remarks>False where nothing is known of it: positions alone decide then, as with the peers.</remarks>
    public bool WasLeftBy(Timeline timeline, Lsn position) =>
        timeline.IsKnown
        && position.IsKnown
        && History is { } lines
        && (
            lines.Any(line => line.ParentTimeline == timeline && position > line.SwitchPoint)
            || WasPassedOver(timeline, lines)
        );

    /// <summary>A number between two of the cluster's timelines: another server used it, and the cluster went on without that server.</summary>
    private bool WasPassedOver(Timeline timeline, ImmutableArray<HistoryLine> lines) =>
        !lines.IsEmpty
        && timeline > lines[0].ParentTimeline
        && timeline < ClusterTimeline
        && !lines.Any(line => line.ParentTimeline == timeline);
}

/// <summary>The leader key as last seen.</summary>
/// <param name="LeaseId">The lease (session) it hangs on; 0 when put without one, as an operator might.</param>
/// <param name="CreateRevision">Changes only when the key was deleted and created again.</param>
public sealed record LeaderKey(NodeName Name, DcsVersion Version, long LeaseId, long CreateRevision);

/// <summary>The dynamic configuration exactly as stored.</summary>
public sealed record ConfigDocument(string Json, DcsVersion Version)
{
    /// <summary>An object without a setting: the store lost what it held.</summary>
    public bool IsEmpty => Json.All(c => c is '{' or '}' || char.IsWhiteSpace(c));

    /// <summary>
    /// It is empty, and something else is known: the store lost what it held. Only a pause may go like that, for it is ended by taking the
    /// setting out.
    /// </summary>
    /// <param name="known">The settings in force.</param>
    public bool Loses(HaSettings known)
    {
        ArgumentNullException.ThrowIfNull(known);
        return IsEmpty && known.KnowsMoreThanPause;
    }
}

/// <summary>A switchover (a leader is named) or a failover (only a candidate is).</summary>
public sealed record FailoverRequest(
    NodeName Leader,
    NodeName Candidate,
    DateTimeOffset? ScheduledAt,
    DcsVersion Version
)
{
    public static readonly FailoverRequest None = new(NodeName.Nobody, NodeName.Nobody, null, DcsVersion.Absent);

    /// <summary>
    /// The operator accepts a candidate without copies of the logical slots (<c>allow_slot_loss</c>).
    /// </summary>
    public bool AllowSlotLoss { get; init; }

    public bool IsPresent => !Leader.IsNobody || !Candidate.IsNobody;
    public bool IsSwitchover => !Leader.IsNobody;
    public bool IsScheduled => ScheduledAt is not null;

    /// <summary>As logs and tools call it.</summary>
    public string Action => IsSwitchover ? "switchover" : "manual failover";
}

/// <summary>The <c>/sync</c> key. Off: absent, or without a leader.</summary>
public sealed record SyncState(NodeName Leader, int Quorum, ImmutableArray<string> Voters, DcsVersion Version)
{
    public static readonly SyncState Off = new(NodeName.Nobody, 0, [], DcsVersion.Absent);

    public bool IsActive => !Leader.IsNobody;

    /// <summary>Such a record is active and names no member, so no member can win an election.</summary>
    public bool IsUnreadable => Leader == NodeName.Unreadable;

    /// <summary>Whether both name the same leader, quorum and standbys, whatever their versions.</summary>
    public bool HasContentOf(SyncState other) =>
        other is not null && Leader == other.Leader && Quorum == other.Quorum && Voters.SequenceEqual(other.Voters);
}

/// <summary>One line of <c>/history</c>: where <paramref name="ParentTimeline"/> ended.</summary>
/// <param name="Timestamp">When, as written by the member that noted it; null in old records.</param>
public sealed record HistoryLine(
    Timeline ParentTimeline,
    Lsn SwitchPoint,
    string Reason,
    string? Timestamp,
    string? NewLeader
);

/// <summary>The leader's last word on positions.</summary>
/// <param name="Optime">Last known WAL position of the leader; unknown if never written.</param>
public sealed record ClusterStatus(
    Lsn Optime,
    ImmutableDictionary<string, Lsn> Slots,
    ImmutableArray<string> RetainSlots
)
{
    public static readonly ClusterStatus Empty = new(Lsn.Unknown, ImmutableDictionary<string, Lsn>.Empty, []);

    /// <summary>The timeline of the primary that wrote the record; unknown if Patroni wrote it.</summary>
    public Timeline Timeline { get; init; }

    /// <summary>
    /// By member name: the highest LSN on <see cref="Timeline"/> that the member is known to have flushed.
    /// </summary>
    public ImmutableDictionary<string, Lsn> Flushed { get; init; } = ImmutableDictionary<string, Lsn>.Empty;

    /// <summary>The value as stored, to write it again only when it changes; null when absent.</summary>
    public string? Raw { get; init; }
}
