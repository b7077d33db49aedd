namespace HaAgent.Core.Cluster;

/// <summary>A key of the cluster whose name or value is not valid.</summary>
/// <param name="Key">Without the cluster's prefix, for example <c>members/a</c>. Printable.</param>
/// <param name="Problem">What is wrong, for example <c>quorum is not a number from 0 to 1</c>. Printable.</param>
/// <param name="ValueHash">Distinguishes two values with the same problem, within one process.</param>
/// <param name="Record">Null for the leader key, the member keys and <c>optime/leader</c>.</param>
/// <remarks>docs/adr/0032-unreadable-records.md says what is used in place of each record.</remarks>
public sealed record UnreadableRecord(string Key, string Problem, int ValueHash, DcsRecord? Record = null);
