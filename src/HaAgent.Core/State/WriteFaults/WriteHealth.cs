using HaAgent.Core.State.Server;
using HaAgent.Model.Server;
using HaAgent.Model.Values;

namespace HaAgent.Core.State.WriteFaults;

/// <summary>What the write probe has found, and what this node has done about it.</summary>
/// <remarks>
/// The duration of a fault is the number of consecutive failed rounds, not a difference between two instants. A stall
/// of the agent therefore counts as one round at most.
/// </remarks>
public sealed record WriteHealth
{
    /// <summary>How long one round waits for a result. While rounds fail, they start at this interval.</summary>
    public static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(1);

    /// <summary>A fault is ignored until this many consecutive rounds have failed.</summary>
    private const int MinFailedRounds = 3;

    private WriteProbeResult _last;
    private int _failedDiskRounds;
    private int _failedServerRounds;

    /// <summary>The current fault. A fault of the disk takes precedence, because it can cause the others.</summary>
    public WriteFault Fault
    {
        get
        {
            if (_failedDiskRounds >= MinFailedRounds)
            {
                return _last.Disk;
            }

            return _failedServerRounds >= MinFailedRounds ? _last.Server : WriteFault.None;
        }
    }

    /// <summary>Describes <see cref="Fault"/> for the operator, without a final period.</summary>
    public string Description => Fault.Describe(_last.Directory ?? "the data directory or of pg_wal");

    public bool HasFault => Fault != WriteFault.None;

    /// <summary>How long the probe has been failing; zero if the last round succeeded.</summary>
    public TimeSpan FailingFor => Math.Max(_failedDiskRounds, _failedServerRounds) * RoundTime;

    /// <summary>
    /// When this leader began to stop its server because of a fault, in order to release the leader lock; otherwise
    /// null.
    /// </summary>
    public Instant? SteppingDownSince { get; private init; }

    /// <summary>When the agent last killed the server because a shutdown hung; null if it never has.</summary>
    public Instant? KilledAt { get; private init; }

    /// <summary>Since when the processes of a killed server have been seen to remain; null if none remain.</summary>
    public Instant? AwaitingExitSince { get; private init; }

    /// <summary>
    /// When the last restart of a hung server ended, and how many times in a row the hang had returned soon after a
    /// restart. Null if there was none.
    /// </summary>
    public (Instant At, int Recurrences)? LastHang { get; private init; }

    /// <summary>Returns how many times in a row, including now, a hang has returned soon after a restart.</summary>
    /// <param name="minUptime">A hang that begins later than this after the last one has ended is a new one.</param>
    internal int CountRecurrences(Instant now, TimeSpan minUptime) =>
        LastHang is { } last && now - FailingFor < last.At + minUptime ? last.Recurrences + 1 : 0;

    /// <summary>Records that the restart is not over, so that crash recovery does not count as uptime.</summary>
    internal WriteHealth WithRestartInProgress(Instant now, TimeSpan minUptime) =>
        LastHang is { } last && now < last.At + minUptime ? this with { LastHang = (now, last.Recurrences) } : this;

    internal WriteHealth WithHangFenced(HungServerFenced fenced) =>
        this with
        {
            LastHang = (fenced.At, fenced.Recurrences),
        };

    internal WriteHealth WithResult(WriteProbeResult result) =>
        this with
        {
            _last = result,
            _failedDiskRounds = result.Disk == WriteFault.None ? 0 : _failedDiskRounds + 1,
            _failedServerRounds = result.Server == WriteFault.None ? 0 : _failedServerRounds + 1,
        };

    /// <summary>Forgets the faults of a postmaster that has exited. The faults of the disk remain.</summary>
    internal WriteHealth WithoutPostmaster() => _failedServerRounds == 0 ? this : this with { _failedServerRounds = 0 };

    internal WriteHealth WithStepDown(Instant at) => this with { SteppingDownSince = SteppingDownSince ?? at };

    internal WriteHealth WithoutStepDown() => SteppingDownSince is null ? this : this with { SteppingDownSince = null };

    internal WriteHealth WithKill(Instant at) => this with { KilledAt = at };

    internal WriteHealth WithKilledProcesses(bool doRemain, Instant at) =>
        this with
        {
            AwaitingExitSince = doRemain ? AwaitingExitSince ?? at : null,
        };
}
