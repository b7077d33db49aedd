using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>
/// Tracks whether the local timeline has diverged from the leader's history, and the progress of the repair.
/// </summary>
public sealed record Lineage
{
    public RewindState State { get; private init; } = RewindState.Idle;

    /// <summary>
    /// The leader and timeline of the last divergence check. It is cleared when the local server reaches the timeline
    /// that the leader publishes.
    /// </summary>
    public Comparison Judged { get; private init; }

    /// <summary>
    /// The leader and timeline that the local server was last found to be compatible with. The leader is recorded
    /// because another leader may use the same ID for a different timeline.
    /// </summary>
    public (NodeName Leader, Timeline Number) Shares { get; private init; }

    /// <summary>
    /// Whether the local timeline has the same ID as a different timeline in the leader's history. Meaningful only
    /// while <see cref="State"/> is <see cref="RewindState.Failed"/>.
    /// </summary>
    public bool HasTwin { get; private init; }

    /// <summary>
    /// Whether a check has proven the divergence. A failed rewind alone is no proof, because pg_rewind may be missing.
    /// </summary>
    private bool IsProven => State == RewindState.Needed || (State == RewindState.Failed && WasProven);

    /// <summary>Whether the divergence had been proven when the rewind failed.</summary>
    private bool WasProven { get; init; }

    /// <summary>
    /// The timeline on which the local server was last primary; unknown once it has streamed from another server. A
    /// different primary with the same timeline ID implies a collision.
    /// </summary>
    public Timeline WroteOn { get; private init; }

    /// <summary>Whether the server was a primary and its successor is not yet known to have all of its WAL.</summary>
    public bool MayHaveOwnRows { get; private init; }

    /// <summary>
    /// Since when this replica has failed to stream from a running leader on a newer timeline; otherwise null.
    /// </summary>
    public Instant? NotStreamingSince { get; private init; }

    /// <summary>The replay LSN while the replica is not streaming.</summary>
    public Lsn StandsAt { get; private init; }

    /// <summary>Records that there is no sign of divergence, or that the data directory is new.</summary>
    internal Lineage Settled() => this with { State = RewindState.Idle };

    /// <summary>Schedules a divergence check, regardless of earlier results.</summary>
    internal Lineage InDoubt() => this with { State = RewindState.CheckDue };

    /// <summary>Schedules a divergence check unless a rewind is already needed or has failed.</summary>
    internal Lineage InDoubtUnlessKnown() => State is RewindState.Idle or RewindState.Done ? InDoubt() : this;

    /// <summary>Records that the data directory is unusable in its current state.</summary>
    internal Lineage Broken() => this with { State = RewindState.Failed, HasTwin = false, WasProven = IsProven };

    /// <summary>Records that the data directory was copied from another member.</summary>
    internal Lineage Copied() => this with { State = RewindState.Idle, WroteOn = default, MayHaveOwnRows = false };

    /// <summary>Records that the data directory was removed.</summary>
    internal Lineage Removed() => this with { State = RewindState.Idle, Judged = default };

    /// <summary>Records that the server is primary on the given timeline.</summary>
    internal Lineage Writes(Timeline on) => this with { WroteOn = on, MayHaveOwnRows = true };

    /// <summary>
    /// Records that the server is streaming. An earlier failure may then have had another cause than divergence, so the
    /// check is repeated.
    /// </summary>
    /// <param name="shared">
    /// The leader and its timeline if the server has reached that timeline; otherwise null.
    /// </param>
    /// <remarks>
    /// PostgreSQL also reports "streaming" during attempts that fail. A proven divergence therefore stands until the
    /// server follows a leader or timeline other than the one it was checked against.
    /// </remarks>
    internal Lineage Streams((NodeName Leader, Timeline Number)? shared)
    {
        var isOpen = !IsProven || (shared is { } now && now != (Judged.Leader, Judged.Published));
        return (isOpen ? Reopened() : this) with
        {
            WroteOn = default,
            MayHaveOwnRows = MayHaveOwnRows && shared is null,
        };
    }

    /// <summary>
    /// Schedules a new check for a server that follows the leader although it was considered diverged. A timeline
    /// collision is excluded, because PostgreSQL streams without noticing one.
    /// </summary>
    internal Lineage Reopened() =>
        State == RewindState.Needed || (State == RewindState.Failed && !HasTwin) ? InDoubt() : this;

    /// <summary>Records that the replica is not streaming although its leader is running.</summary>
    /// <param name="patience">The time after which the divergence check is repeated.</param>
    internal Lineage GotStuck(Instant at, Lsn replayed, TimeSpan patience)
    {
        var since = NotStreamingSince ?? at;
        var isCheckDue = at - since >= patience && State is RewindState.Idle or RewindState.Done;
        return this with
        {
            NotStreamingSince = isCheckDue ? at : since,
            StandsAt = replayed,
            State = isCheckDue ? RewindState.CheckDue : State,
        };
    }

    internal Lineage GotOn() => this with { NotStreamingSince = null, StandsAt = default };

    /// <summary>
    /// Compares the leader's published timeline with the local one, and schedules a check if one is needed.
    /// </summary>
    internal Lineage Beside(NodeName leader, Timeline published, Timeline own, bool isPrimary)
    {
        // An earlier check does not apply to another leader or another timeline. Equal IDs are not enough either,
        // because each server may have started its own timeline with that ID. The exception is timeline 1, which no
        // promotion creates.
        var isJudged = Judged.Leader == leader && (Judged.Found == published || Judged.Published == published);
        var judged = Judged;
        var isPublishedStale = isJudged && Judged.Found != own; // the leader has not published its new timeline yet
        if (published == own && !isPublishedStale)
        {
            judged = default;
            isJudged = own.Value == 1 || Shares == (leader, own);
        }

        var lineage = this with { Judged = judged };
        return !isJudged && State is RewindState.Idle or RewindState.Done && isPrimary ? lineage.InDoubt() : lineage;
    }

    /// <summary>Records the result of a conclusive divergence check.</summary>
    /// <param name="hasLeft">Whether the server has diverged; null for a timeline ID collision.</param>
    internal Lineage Compared(Comparison judged, bool? hasLeft) =>
        hasLeft switch
        {
            null => this with { Judged = judged, State = RewindState.Failed, HasTwin = true },
            true => this with { Judged = judged, State = RewindState.Needed },
            false => this with
            {
                Judged = judged,
                State = RewindState.Idle,
                Shares = (judged.Leader, judged.Found),
                MayHaveOwnRows = false,
            },
        };

    /// <summary>Records that pg_rewind succeeded or found nothing to do.</summary>
    internal Lineage Rewound(bool isChanged) =>
        this with
        {
            State = RewindState.Done,
            WroteOn = isChanged ? default : WroteOn,
            MayHaveOwnRows = false,
        };
}

/// <summary>Identifies the leader and timeline against which a divergence check ran.</summary>
/// <param name="Found">The timeline that the leader's server reported.</param>
/// <param name="Published">The leader's timeline in the DCS at that time, which may be older.</param>
public readonly record struct Comparison(NodeName Leader, Timeline Found, Timeline Published);

public enum RewindState
{
    /// <summary>There is no sign of divergence.</summary>
    Idle,

    /// <summary>A divergence check must run before this server follows a leader.</summary>
    CheckDue,

    /// <summary>The timelines have diverged.</summary>
    Needed,

    /// <summary>pg_rewind has finished. The server can start and follow the leader.</summary>
    Done,

    /// <summary>The rewind failed although the leader was healthy, or it is impossible.</summary>
    Failed,
}
