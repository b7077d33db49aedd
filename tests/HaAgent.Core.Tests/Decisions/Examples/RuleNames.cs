using HaAgent.Core.Loop;
using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Identifies the rule set and the rule that decide a view.</summary>
internal static class RuleNames
{
    /// <summary>All rules in the form <c>Fencing F10</c>. A rule that is in two rule sets appears twice.</summary>
    public static IReadOnlyList<string> All { get; } =
    [.. Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules.Select(rule => $"{ruleSet.Name} {rule.Id}"))];

    public static string GetDecidingRule(NodeView view) =>
        Decider
            .RuleSets.Where(ruleSet => ruleSet.AppliesTo(view))
            .Select(ruleSet => ruleSet.Decide(view) is { } decision ? $"{ruleSet.Name} {decision.RuleId}" : null)
            .First(name => name is not null)!;
}
