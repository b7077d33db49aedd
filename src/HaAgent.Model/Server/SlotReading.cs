using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>A row of <c>pg_replication_slots</c>. A NULL LSN is represented as unknown.</summary>
public sealed record SlotReading(
    string Name,
    bool IsPhysical,
    bool Active,
    Lsn Restart,
    Lsn ConfirmedFlush,
    bool HasXmin,
    string? Database,
    string? Plugin,
    bool IsLost
)
{
    /// <summary>
    /// Whether this is a failover slot (PostgreSQL 17 and later), which PostgreSQL itself can synchronize to standbys.
    /// The agent does not copy or advance such slots.
    /// </summary>
    public bool IsFailover { get; init; }

    /// <summary>Whether this is a standby's copy of a failover slot, which PostgreSQL has synchronized.</summary>
    public bool IsSynchronized { get; init; }

    /// <summary>The LSN up to which the consumer has confirmed the WAL.</summary>
    public Lsn Position => IsPhysical ? Restart : ConfirmedFlush;

    /// <summary>
    /// Whether the slot is left over from when this server was primary, and prevents PostgreSQL from synchronizing the
    /// new primary's slot of the same name.
    /// </summary>
    public bool BlocksSynchronization { get; init; }

    /// <summary>
    /// Whether a subscriber uses the slot to copy one table. Such a slot is inactive during the copy, and the
    /// subscriber drops it afterward. See "Replication Slot Management" in the PostgreSQL manual.
    /// </summary>
    public bool IsForTableCopy => Name.Split('_') is ["pg", _, "sync", _, _];

    /// <summary>The oldest transaction whose system catalog rows the slot needs; null if there is none.</summary>
    public uint? CatalogXmin { get; init; }

    /// <summary>The greater age of <c>xmin</c> and <c>catalog_xmin</c>, in transactions; 0 without either.</summary>
    public int XminAge { get; init; }

    /// <summary>Whether the slot has the name, type, database and plugin of the configured permanent slot.</summary>
    public bool Matches(PermanentSlot wanted) =>
        Name == wanted.Name
        && IsPhysical == wanted.IsPhysical
        && Database == wanted.Database
        && Plugin == wanted.Plugin;

    /// <summary>Whether the slot matches the pattern. A slot that matches must not be dropped.</summary>
    public bool MatchesPattern(IgnoredSlot pattern) =>
        MatchesPattern(pattern.Name, Name)
        && MatchesPattern(pattern.Type, IsPhysical ? "physical" : "logical")
        && MatchesPattern(pattern.Database, Database)
        && MatchesPattern(pattern.Plugin, Plugin);

    private static bool MatchesPattern(string? wanted, string? found) => wanted is null || wanted == found;
}
