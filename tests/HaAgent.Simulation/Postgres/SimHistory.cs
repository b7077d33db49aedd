using HaAgent.Core.Model;
using HaAgent.Core.Server;
using HaAgent.Simulation.Kernel;

namespace HaAgent.Simulation.Postgres;

/// <summary>
/// The state that all PostgreSQL servers of a run share: settings, the address registry, the WAL archive, and the
/// events that the checkers observe.
/// </summary>
internal sealed class SimHistory(SimWorld world)
{
    private readonly SortedDictionary<string, SimServer> _servers = new(StringComparer.Ordinal);
    private readonly Chance _chance = world.Stream("postgres");
    private int _branches;
    private int _copies;
    private int _pids = 1000;

    public SimWorld World { get; } = world;

    /// <summary>The major version of all servers.</summary>
    public int MajorVersion { get; set; } = 15;

    /// <summary><c>wal_keep_size</c> in bytes.</summary>
    public ulong WalKeep { get; set; } = 128UL << 20;

    /// <summary>The number of logical slots that were created, excluding copies.</summary>
    public int LogicalSlots { get; set; }

    /// <summary><c>max_slot_wal_keep_size</c> in bytes.</summary>
    public ulong MaxSlotWalKeep { get; set; } = ulong.MaxValue;

    /// <summary>The WAL archive, or null if archiving is off.</summary>
    public WalArchive? Archive { get; set; }

    public IReadOnlyCollection<SimServer> Servers => _servers.Values;

    /// <summary>Raised when a server starts to accept writes.</summary>
    public event Action<SimServer>? BecameWritable;

    /// <summary>
    /// Raised when the promote file is written, with the originator: <c>agent</c> or <c>operator</c>.
    /// </summary>
    public event Action<SimServer, string>? PromoteIssued;

    /// <summary>Raised when an agent proceeds to make a server writable after the deadline for doing so.</summary>
    public event Action<SimServer>? TooLate;

    internal void NoteTooLate(SimServer server) => TooLate?.Invoke(server);

    /// <summary>Raised when a server sends a commit acknowledgement. The client may never receive it.</summary>
    public event Action<Ack>? Acked;

    /// <summary>Raised when pg_rewind starts to copy, with the target and the source.</summary>
    public event Action<SimServer, SimServer>? RewindBegun;

    /// <summary>Raised when a data directory is removed or moved aside, with the reason.</summary>
    public event Action<SimServer, string>? Discarded;

    /// <summary>Raised when a base backup succeeds, with the target and the source.</summary>
    public event Action<SimServer, SimServer>? Cloned;

    /// <summary>Raised when an old backup is restored into a data directory.</summary>
    public event Action<SimServer>? BackupRestored;

    /// <summary>Raised before a shutdown signal takes effect, with the mode and the originator.</summary>
    public event Action<SimServer, StopMode, string>? StopRequested;

    /// <summary>Raised when the last process of a server exits, with the reason.</summary>
    public event Action<SimServer, string>? Ended;

    /// <summary>Returns the server with this address, or null if there is none.</summary>
    public SimServer? Find(string connUrl) => _servers.GetValueOrDefault(connUrl);

    public void Add(SimServer server) => _servers.Add(server.ConnUrl, server);

    public Branch NewBranch(Timeline number, Branch? parent, Lsn from, SimServer writer) =>
        new(++_branches, number, parent, from, writer);

    public string NewSystemIdentifier() => $"74{_chance.Next() % 100_000_000_000_000_000UL:00000000000000000}";

    public string NewCopyId() => $"copy-{++_copies}";

    public int NewPid() => _pids += 1 + _chance.Below(20);

    public void RaiseBecameWritable(SimServer server) => BecameWritable?.Invoke(server);

    public void RaisePromoteIssued(SimServer server, string by) => PromoteIssued?.Invoke(server, by);

    public void RaiseAcked(Ack ack) => Acked?.Invoke(ack);

    public void RaiseRewindBegun(SimServer target, SimServer source) => RewindBegun?.Invoke(target, source);

    public void RaiseDiscarded(SimServer server, string reason) => Discarded?.Invoke(server, reason);

    public void RaiseCloned(SimServer copy, SimServer source) => Cloned?.Invoke(copy, source);

    public void RaiseBackupRestored(SimServer server) => BackupRestored?.Invoke(server);

    public void RaiseStopRequested(SimServer server, StopMode mode, string by) =>
        StopRequested?.Invoke(server, mode, by);

    public void RaiseEnded(SimServer server, string how) => Ended?.Invoke(server, how);
}

/// <summary>An acknowledged commit.</summary>
/// <param name="Lsn">The end of the commit record.</param>
/// <param name="At">The simulation time at which the server sent the acknowledgement.</param>
/// <param name="Durable">The number of standbys that had confirmed the commit; 0 with asynchronous replication.</param>
internal sealed record Ack(SimServer Server, Branch Branch, Lsn Lsn, TimeSpan At, int Durable);
