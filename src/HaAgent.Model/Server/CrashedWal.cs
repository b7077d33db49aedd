using System.Collections.Immutable;
using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The WAL that crash recovery of a primary would replay.</summary>
/// <param name="Final">
/// The end of the last complete record. A standby that has reached this position has every commit.
/// </param>
/// <param name="RedoSize">The amount of WAL after the redo pointer, without the unused ends of segments.</param>
public sealed record CrashedWal(WalPosition Final, ByteCount RedoSize)
{
    /// <summary>
    /// The amount of WAL that is assumed to take one second of recovery. The rate is lower than that of replay alone,
    /// because the modified pages must also be read, and then written by the end-of-recovery checkpoint.
    /// </summary>
    public static readonly ByteCount RedoPerSecond = ByteCount.FromMebibytes(32);

    /// <summary>The number of files that recovery is assumed to flush in one second, before it replays.</summary>
    public const int FilesPerSecond = 20_000;

    /// <summary>The number of data files; a lower bound if there are very many.</summary>
    public int DataFiles { get; init; }

    /// <summary>The slots in <c>pg_replslot</c> that crash recovery would restore.</summary>
    public ImmutableArray<string> Slots { get; init; } = [];

    /// <summary>The amount of WAL whose replay takes as long as the whole recovery.</summary>
    public ByteCount RecoveryWork => new(RedoSize.Value + (RedoPerSecond.Value / FilesPerSecond * DataFiles));

    public TimeSpan EstimatedRecoveryTime => TimeSpan.FromSeconds((double)RecoveryWork.Value / RedoPerSecond.Value);

    /// <summary>
    /// Whether crash recovery is expected to take more than a second, in which case a failover is faster.
    /// </summary>
    public bool IsRecoverySlow => RecoveryWork > RedoPerSecond;

    /// <summary>Compares the slots by name, so that an unchanged reading does not wake the HA loop.</summary>
    public bool Equals(CrashedWal? other) =>
        other is not null
        && (Final, RedoSize, DataFiles) == (other.Final, other.RedoSize, other.DataFiles)
        && Slots.SequenceEqual(other.Slots);

    public override int GetHashCode() => HashCode.Combine(Final, RedoSize);
}
