using HaAgent.Core.Loop;
using HaAgent.Core.Node;

namespace HaAgent.Core.Tests.Decisions.Examples;

/// <summary>Which rule of which table decides.</summary>
internal static class Winners
{
    /// <summary>All rules as <c>Fencing F10</c>; one that is part of two tables is there twice.</summary>
    public static IReadOnlyList<string> All { get; } =
    [.. Decider.Tables.SelectMany(table => table.Rules.Select(rule => $"{table.Name} {rule.Id}"))];

    public static string Of(NodeView view) =>
        Decider
            .Tables.Where(table => table.IsReadFor(view))
            .Select(table => table.Decide(view) is { } ruled ? $"{table.Name} {ruled.RuleId}" : null)
            .First(winner => winner is not null)!;
}
