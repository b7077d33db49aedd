using System.Globalization;
using HaAgent.Runtime.Status;
using HaAgent.Simulation.Agents;

namespace HaAgent.Simulation.Running;

/// <summary>
/// A digest of all decisions in one simulation run: time, member, rule id, kind of decision and reason. The digest does
/// not depend on identifiers or message texts, so a pure refactoring leaves it unchanged.
/// </summary>
internal sealed class DecisionTrace
{
    private const ulong FnvOffsetBasis = 14695981039346656037;
    private const ulong FnvPrime = 1099511628211;

    // Kinds are numbered in the order of their first occurrence, because their names may change.
    private readonly Dictionary<Type, int> _kinds = [];
    private ulong _hash = FnvOffsetBasis;
    private long _count;

    public void Add(TimeSpan time, string member, NodeStatus status)
    {
        var decision = DecisionKind.From(status.Decision);
        _kinds.TryAdd(decision.DecisionType, _kinds.Count);
        Mix(time.Ticks);
        Mix(member);
        Mix(status.RuleId);
        Mix(_kinds[decision.DecisionType]);
        Mix((int)decision.Reason);
        _count++;
    }

    /// <summary>Returns the number of decisions and their hash, separated by a space.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{_count} {_hash:x16}");

    private void Mix(string text)
    {
        foreach (var character in text)
        {
            Mix(character);
        }
    }

    private void Mix(long value) => _hash = (_hash ^ (ulong)value) * FnvPrime;
}
