using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>A change to one replication slot of the local server.</summary>
public closed record SlotChange(string Name)
{
    public sealed record CreatePhysical(string Name) : SlotChange(Name);

    /// <summary>Creates a logical slot at the current end of the WAL. Only valid on a primary.</summary>
    public sealed record CreateLogical(string Name, string Database, string Plugin) : SlotChange(Name);

    public sealed record Drop(string Name) : SlotChange(Name);

    /// <summary>Advances an inactive physical slot, so that it retains no more WAL than its consumer needs.</summary>
    public sealed record Advance(string Name, Lsn To) : SlotChange(Name);

    /// <summary>Advances the local copy of a logical slot whose subscriber is connected to another server.</summary>
    public sealed record AdvanceLogical(string Name, string Database, Lsn To) : SlotChange(Name);
}
