using System.Collections.Immutable;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;

namespace HaAgent.Core.Node;

/// <summary>What was done besides the decisions, and when: so that it is done again only when it is due.</summary>
public sealed record UpkeepState
{
    /// <summary>What the operator's scripts know of the server; null: this agent has told nothing yet.</summary>
    public AnnouncedRole? AnnouncedRole { get; private init; }

    /// <summary>The checkpoint that lets others rewind from this new primary.</summary>
    public CheckpointState Checkpoint { get; private init; }

    /// <summary>Slots to keep although their member may be gone, and when it was last seen.</summary>
    public ImmutableSortedDictionary<string, Instant> RetainedSlots { get; private init; } =
        ImmutableSortedDictionary<string, Instant>.Empty;

    /// <summary>Logical slots of the leader of which a copy would be of use here, as it last told.</summary>
    public ImmutableArray<string> SlotsToCopy { get; private init; } = [];

    /// <summary>Logical slots that could not be made or copied at the last try. After a try with several, some of them may be there.</summary>
    public ImmutableArray<string> SlotsRefused { get; private init; } = [];

    /// <summary>The result of the last check of the local copies of logical slots.</summary>
    public SlotCopiesVerified VerifiedSlots { get; private init; } = new(0, []);

    /// <summary>The slot that keeps more WAL than there is room left on the disk; null: none does.</summary>
    public string? SlotThatFillsDisk { get; private init; }

    /// <summary>Says that too few members can be synchronous standbys; null: there are enough.</summary>
    public string? StandbyShortfall { get; private init; }

    /// <summary>When slots were last brought in line.</summary>
    public Instant? SlotsChangedAt { get; private init; }

    /// <summary>The value this node last wrote to its own member key.</summary>
    public string? MemberWritten { get; private init; }

    public Instant? MemberWrittenAt { get; private init; }

    /// <summary>When <c>/status</c> was last written.</summary>
    public Instant? StatusWrittenAt { get; private init; }

    /// <summary>When the member's session was last kept alive.</summary>
    public Instant? SessionKeptAt { get; private init; }

    /// <summary>The request for which connections to the peers were opened ahead of an election.</summary>
    public DcsVersion WarmedUpFor { get; private init; }

    internal UpkeepState Announced(AnnouncedRole? role) => this with { AnnouncedRole = role };

    internal UpkeepState CheckpointIs(CheckpointState state) => this with { Checkpoint = state };

    internal UpkeepState Retains(ImmutableSortedDictionary<string, Instant> slots) =>
        this with
        {
            RetainedSlots = slots,
        };

    internal UpkeepState ComparedSlots(ImmutableArray<string> toCopy) => this with { SlotsToCopy = toCopy };

    internal UpkeepState Refused(ImmutableArray<string> slots) => this with { SlotsRefused = slots };

    internal UpkeepState Verified(SlotCopiesVerified slots) => this with { VerifiedSlots = slots };

    internal UpkeepState MeasuredSlots(string? tooLarge) => this with { SlotThatFillsDisk = tooLarge };

    internal UpkeepState CountedStandbys(string? shortfall) => this with { StandbyShortfall = shortfall };

    internal UpkeepState ChangedSlots(Instant at) => this with { SlotsChangedAt = at };

    /// <param name="json">Null: whether it is there is not known.</param>
    internal UpkeepState WroteMember(string? json, Instant at) =>
        this with
        {
            MemberWritten = json,
            MemberWrittenAt = at,
        };

    internal UpkeepState WroteStatus(Instant at) => this with { StatusWrittenAt = at };

    internal UpkeepState KeptSession(Instant at) => this with { SessionKeptAt = at };

    internal UpkeepState WarmedUp(DcsVersion request) => this with { WarmedUpFor = request };

    /// <summary>The member's record goes to another lease, or it would end with the old one.</summary>
    internal UpkeepState LeaseChanges() => this with { MemberWritten = null };

    /// <summary>Nobody prolongs the present lease any more.</summary>
    internal UpkeepState LeaseGivenUp() => this with { MemberWritten = null, SessionKeptAt = null };
}

public enum CheckpointState
{
    /// <summary>Nothing was promoted in this process, or it is long done.</summary>
    NotNeeded,
    Due,
    Running,
}
