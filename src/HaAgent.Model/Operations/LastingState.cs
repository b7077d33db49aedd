using System.Text.Json;
using HaAgent.Model.Values;

namespace HaAgent.Model.Operations;

/// <summary>The key <c>haagent/state</c>: the effects of operations, which the HA loop obeys.</summary>
/// <remarks>Each member has a copy in its node record, and the leader writes it back if the DCS loses it.</remarks>
/// <param name="Drained">The members that are out of service until an operator returns them.</param>
/// <param name="OldDataOn">The members that keep the data from before a restore.</param>
/// <param name="Revoked">The latest generations that were rolled back after their commit.</param>
public sealed record LastingState(string[] Drained, string[] OldDataOn, ClusterGeneration[] Revoked) : VersionedRecord
{
    public static readonly LastingState None = new(Drained: [], OldDataOn: [], Revoked: []);

    /// <summary>
    /// Grows with each change of anything but the hold. It is at least the Unix time of that change in milliseconds,
    /// so that it also orders the values from before and after a loss of the DCS.
    /// </summary>
    public long Revision { get; init; }

    public ClusterHold? Hold { get; init; }

    /// <summary>Null if no operation has replaced the data.</summary>
    public ClusterGeneration? Generation { get; init; }

    public bool IsDrained(NodeName member) => Drained.Contains(member.Value);

    public bool IsRevoked(long generation) => Array.Exists(Revoked, revoked => revoked.Number == generation);

    public LastingState WithNextRevision(DateTimeOffset now) =>
        this with
        {
            Revision = Math.Max(Math.Min(Revision, long.MaxValue - 1) + 1, now.ToUnixTimeMilliseconds()),
        };

    /// <summary>Returns the state with the higher revision, or this one if the revisions are equal.</summary>
    public LastingState OrNewer(LastingState other) => other.Revision > Revision ? other : this;

    public string ToJson() => JsonSerializer.Serialize(this, OperationJson.Default.LastingState);
}
