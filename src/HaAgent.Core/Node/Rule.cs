using System.Collections.Immutable;

namespace HaAgent.Core.Node;

/// <summary>One row of a table: what to do in the situation that it is about, or null in any other.</summary>
/// <param name="Id">Stands in the log, behind what was decided. It is never used again for another rule.</param>
public sealed record Rule(string Id, Func<NodeView, Decision?> Decide)
{
    /// <summary>A rule that is passed over while an operator has paused the cluster.</summary>
    public static Rule Automatic(string id, Func<NodeView, Decision?> decide) =>
        new(id, v => v.Settings.Pause ? null : decide(v));
}

/// <summary>What the loop does when a rule of a table throws an exception.</summary>
public enum RuleFailure
{
    /// <summary>Do nothing in this turn. A later rule may be safe only if the failed one has no objection.</summary>
    Wait,

    /// <summary>Go on with the next table. These rules only begin what an operator has requested.</summary>
    Skip,

    /// <summary>Fence PostgreSQL and exit. The single writer depends on these rules.</summary>
    Exit,
}

/// <summary>Rules that are asked from the top: the first that has an answer decides.</summary>
/// <param name="ReadWhen">The condition in words, for docs/decisions.md.</param>
public sealed record RuleTable(string Name, string ReadWhen, Func<NodeView, bool> IsReadFor, ImmutableArray<Rule> Rules)
{
    public RuleFailure OnFailure { get; init; }

    /// <returns>Null: the next table is asked.</returns>
    public Ruled? Decide(NodeView view)
    {
        foreach (var rule in Rules)
        {
            if (rule.Decide(view) is { } decision)
            {
                return new(rule.Id, decision);
            }
        }

        return null;
    }
}
