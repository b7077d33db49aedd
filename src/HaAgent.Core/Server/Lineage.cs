using HaAgent.Core.Model;

namespace HaAgent.Core.Server;

/// <summary>Has the history of the local server left the leader's, and what was done about it?</summary>
public sealed record Lineage
{
    public RewindState State { get; private init; } = RewindState.Idle;

    /// <summary>For whom that was last judged, since the local server was last on a timeline that its leader published.</summary>
    public Comparison Judged { get; private init; }

    /// <summary>The leader, and the number of its timeline, that the local server was last found to share. Another may use the number for its own.</summary>
    public (NodeName Leader, Timeline Number) Shares { get; private init; }

    /// <summary>
    /// The local server's timeline has a number of the leader's history, and is another one. Says something while <see cref="State"/> is
    /// <see cref="RewindState.Failed"/>, which has other causes too.
    /// </summary>
    public bool HasTwin { get; private init; }

    /// <summary>A comparison has shown that it has left. A rewind that failed does not show that: a tool may be missing.</summary>
    private bool IsProven => State == RewindState.Needed || (State == RewindState.Failed && WasProven);

    /// <summary>It was known to have left when the rewind failed.</summary>
    private bool WasProven { get; init; }

    /// <summary>
    /// The timeline on which the local server last took writes of its own; unknown once it has streamed from another. Another primary on
    /// the same one has begun its own of that number.
    /// </summary>
    public Timeline WroteOn { get; private init; }

    /// <summary>It was a primary, and nothing has shown yet that its successor has all that it wrote.</summary>
    public bool MayHaveOwnRows { get; private init; }

    /// <summary>Since when this replica has not been streaming from a leader that runs on a newer timeline; null: it does, or there is none.</summary>
    public Instant? NotStreamingSince { get; private init; }

    /// <summary>How far it had replayed by then.</summary>
    public Lsn StandsAt { get; private init; }

    /// <summary>There is no reason to think that it has left; or what lies here is new.</summary>
    internal Lineage Settled() => this with { State = RewindState.Idle };

    /// <summary>Something has happened after which it must be found out, whatever was known before.</summary>
    internal Lineage InDoubt() => this with { State = RewindState.CheckDue };

    /// <summary>The same, but what is known already stays: that it has left, or that nothing helped.</summary>
    internal Lineage InDoubtUnlessKnown() => State is RewindState.Idle or RewindState.Done ? InDoubt() : this;

    /// <summary>What lies here cannot be used as it is.</summary>
    internal Lineage Broken() => this with { State = RewindState.Failed, HasTwin = false, WasProven = IsProven };

    /// <summary>The data directory was copied from another member.</summary>
    internal Lineage Copied() => this with { State = RewindState.Idle, WroteOn = default, MayHaveOwnRows = false };

    /// <summary>The data directory was removed.</summary>
    internal Lineage Removed() => this with { State = RewindState.Idle, Judged = default };

    /// <summary>The server is primary, on this timeline.</summary>
    internal Lineage Writes(Timeline on) => this with { WroteOn = on, MayHaveOwnRows = true };

    /// <summary>The server takes its WAL from another. So what failed before may have been no fault of its history: it is to be found out anew.</summary>
    /// <param name="shared">The leader and its timeline, if the server has got onto that one; else null.</param>
    /// <remarks>PostgreSQL says "streaming" also while it only tries to. So a proof stands until the server follows a history that it was not compared with.</remarks>
    internal Lineage Streams((NodeName Leader, Timeline Number)? shared)
    {
        var isOpen = !IsProven || (shared is { } now && now != (Judged.Leader, Judged.Published));
        return (isOpen ? Reopened() : this) with
        {
            WroteOn = default,
            MayHaveOwnRows = MayHaveOwnRows && shared is null,
        };
    }

    /// <summary>The server follows although it was taken for diverged: that is to be found out anew. Not with a twin timeline, which PostgreSQL does not notice.</summary>
    internal Lineage Reopened() =>
        State == RewindState.Needed || (State == RewindState.Failed && !HasTwin) ? InDoubt() : this;

    /// <summary>It does not get to stream although its leader runs.</summary>
    /// <param name="patience">After so long the history is looked at again, whatever the server says of itself.</param>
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

    /// <summary>What the leader published of its timeline, beside the own one: does that call for a comparison?</summary>
    internal Lineage Beside(NodeName leader, Timeline published, Timeline own, bool isPrimary)
    {
        // Another leader, or the same one on another timeline: what was judged before says nothing about it. Where only the numbers are the
        // same, each may have begun a timeline of its own. Nobody promotes to the first one.
        var isJudged = Judged.Leader == leader && (Judged.Found == published || Judged.Published == published);
        var judged = Judged;
        if (published == own && !(isJudged && Judged.Found != own)) // else the leader has gone on, and has yet to publish it
        {
            judged = default;
            isJudged = own.Value == 1 || Shares == (leader, own);
        }

        var lineage = this with { Judged = judged };
        return !isJudged && State is RewindState.Idle or RewindState.Done && isPrimary ? lineage.InDoubt() : lineage;
    }

    /// <summary>It was compared with the leader's, and could be judged.</summary>
    /// <param name="hasLeft">Null: both have a timeline of the same number, and each has begun its own.</param>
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

    /// <summary>pg_rewind was run, or found nothing to do.</summary>
    internal Lineage Rewound(bool isChanged) =>
        this with
        {
            State = RewindState.Done,
            WroteOn = isChanged ? default : WroteOn,
            MayHaveOwnRows = false,
        };
}

/// <param name="Found">The timeline that the leader itself told.</param>
/// <param name="Published">What the store said of it then, which may be older.</param>
public readonly record struct Comparison(NodeName Leader, Timeline Found, Timeline Published);

public enum RewindState
{
    /// <summary>No reason to think that histories differ.</summary>
    Idle,

    /// <summary>It must be found out before this server follows anybody.</summary>
    CheckDue,

    /// <summary>They differ.</summary>
    Needed,

    /// <summary>pg_rewind was done: start and follow.</summary>
    Done,

    /// <summary>It failed while the leader was well.</summary>
    Failed,
}
