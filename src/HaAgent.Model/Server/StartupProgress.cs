using HaAgent.Model.Values;

namespace HaAgent.Model.Server;

/// <summary>The progress of a server that is running but does not accept connections yet.</summary>
/// <param name="AdvancedAt">When the server was last seen receiving or replaying WAL, or doing other work.</param>
/// <param name="WalSegment">
/// The name of the last WAL segment that recovery has reached or is waiting for; null if unknown.
/// </param>
public sealed record StartupProgress(Instant AdvancedAt, string? WalSegment);
