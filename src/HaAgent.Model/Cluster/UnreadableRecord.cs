using HaAgent.Model.Formats;

namespace HaAgent.Model.Cluster;

/// <summary>One of the cluster's DCS keys that has an invalid name or value.</summary>
/// <param name="Key">The key without the cluster's prefix, for example <c>members/a</c>. Safe to print.</param>
/// <param name="Problem">What is wrong, for example <c>quorum is not a number from 0 to 1</c>. Safe to print.</param>
/// <param name="ValueHash">A hash of the value, to detect a change. Comparable only within one process.</param>
/// <param name="Record">The kind of key; null for the member keys.</param>
/// <remarks>
/// Treating the key as absent would be unsafe: without <c>/sync</c>, any replica could win an election. The parser
/// therefore supplies a substitute. Lower bounds and addresses keep their last good value. A record that grants a
/// permission takes its most restrictive value, because the node may have missed a revocation. The role and the state
/// of a member become unknown, because a remembered primary could block elections forever.
/// </remarks>
public sealed record UnreadableRecord(string Key, string Problem, int ValueHash, DcsRecord? Record = null)
{
    /// <summary>Set if the key is unreadable because a later version has written it. It must not be repaired.</summary>
    public NewerRecord? Newer { get; init; }
}
