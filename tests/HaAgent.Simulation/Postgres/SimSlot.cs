using HaAgent.Model.Values;

namespace HaAgent.Simulation.Postgres;

/// <summary>A replication slot.</summary>
/// <param name="database">The database of a logical slot, or null for a physical slot.</param>
/// <param name="plugin">The output plugin of a logical slot, or null for a physical slot.</param>
internal sealed class SimSlot(string name, string? database = null, string? plugin = null)
{
    public string Name { get; } = name;
    public string? Database { get; } = database;
    public string? Plugin { get; } = plugin;

    public bool IsPhysical => Plugin is null;

    /// <summary><c>confirmed_flush_lsn</c> of a logical slot.</summary>
    public Lsn Confirmed { get; set; }

    /// <summary><c>restart_lsn</c>. Unknown if the slot is invalidated.</summary>
    public Lsn Restart { get; set; }

    /// <summary>The <c>restart_lsn</c> on disk, to which a physical slot returns when the server starts.</summary>
    public Lsn SavedRestart { get; set; }
    public bool IsLost { get; set; }

    /// <summary>The replication connection that uses the slot, or null.</summary>
    public SimReplicationStream? ActiveStream { get; set; }

    public SimSlot Copy() =>
        new(Name, Database, Plugin)
        {
            Restart = Restart,
            SavedRestart = SavedRestart,
            IsLost = IsLost,
            Confirmed = Confirmed,
        };
}
