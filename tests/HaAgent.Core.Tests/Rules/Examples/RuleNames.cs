using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Builds names for the decision rules. A name consists of the rule set and the rule ID.</summary>
internal static class RuleNames
{
    /// <summary>
    /// The names of all rules, such as <c>Fencing F10</c>. A rule that is in two rule sets appears twice.
    /// </summary>
    public static IReadOnlyList<string> All { get; } =
    [.. Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules.Select(rule => $"{ruleSet.Name} {rule.Id}"))];

    /// <summary>Returns the name of the rule that makes the decision for a view.</summary>
    public static string GetDecidingRule(NodeView view) =>
        Decider
            .RuleSets.Where(ruleSet => ruleSet.AppliesTo(view))
            .Select(ruleSet => ruleSet.Decide(view) is { } decision ? $"{ruleSet.Name} {decision.RuleId}" : null)
            .First(name => name is not null)!;
}
