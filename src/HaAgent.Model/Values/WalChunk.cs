namespace HaAgent.Model.Values;

/// <summary>A range of WAL that the leader sends to a standby after the primary has stopped uncleanly.</summary>
/// <param name="Start">The timeline, and the LSN up to which the standby must already have the WAL.</param>
/// <param name="End">The LSN after the last byte.</param>
/// <param name="Content">
/// The WAL up to <paramref name="End"/>. It begins before <paramref name="Start"/>, so that the standby can verify that
/// the chunk continues the standby's own WAL.
/// </param>
/// <param name="IsLast">Whether this chunk completes the transfer.</param>
public sealed record WalChunk(WalPosition Start, Lsn End, ReadOnlyMemory<byte> Content, bool IsLast);
