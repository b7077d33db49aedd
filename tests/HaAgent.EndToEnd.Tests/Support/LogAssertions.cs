using HaAgent.Core;
using HaAgent.Model.Findings;
using HaAgent.Testing;
using HaAgent.Testing.Cluster;

namespace HaAgent.EndToEnd.Tests.Support;

/// <summary>Checks an agent's log by event ID, rule ID or finding ID, so that messages can be reworded.</summary>
/// <remarks>
/// The optional value must occur in the message. It is a member name, a path or a similar argument, or the cause if
/// several causes share an ID.
/// </remarks>
internal static class LogAssertions
{
    public static int CountLogged(this TestNode node, LogId id, string value = "") =>
        node.ReadLog().Count(entry => entry.Is(id, value));

    public static bool HasLogged(this TestNode node, LogId id, string value = "") => node.CountLogged(id, value) > 0;

    public static void AssertLogged(this TestNode node, LogId id, string value = "") =>
        Assert.True(node.HasLogged(id, value), $"{node.Name} has not logged {id} {value}");

    public static void AssertNotLogged(this TestNode node, LogId id) => AssertNone(node, entry => entry.Is(id));

    public static Task WaitForLogAsync(this TestNode node, TimeSpan timeout, LogId id, string value = "") =>
        Eventually.HoldsAsync($"{node.Name} logs {id} {value}", timeout, () => node.HasLogged(id, value));

    /// <summary>Returns the logged decisions of a rule. Fails if the agent has no such rule.</summary>
    public static IEnumerable<LogEntry> FindDecisions(this TestNode node, string rule, string value = "") =>
        node.ReadLog().Where(MatchDecision(rule, value));

    public static void AssertDecided(this TestNode node, string rule, string value = "") =>
        Assert.True(node.FindDecisions(rule, value).Any(), $"{node.Name} has not logged rule {rule} {value}");

    public static void AssertNotDecided(this TestNode node, string rule) => AssertNone(node, MatchDecision(rule));

    /// <summary>Returns a predicate for the decisions of a rule. Fails if the agent has no such rule.</summary>
    public static Func<LogEntry, bool> MatchDecision(string rule, string value = "")
    {
        Assert.Contains(rule, Decider.RuleSets.SelectMany(ruleSet => ruleSet.Rules).Select(known => known.Id));
        return entry =>
            (entry.Is(LogId.Decided, value) || entry.Is(LogId.Fencing, value))
            && entry.Message.Contains($"(rule {rule})", StringComparison.Ordinal);
    }

    public static bool IsFinding(this LogEntry entry, FindingKind kind, string value = "") =>
        entry.Is(LogId.Finding, value) && entry.Message.Split(' ', ':').Contains(kind.Id);

    private static void AssertNone(TestNode node, Func<LogEntry, bool> isForbidden)
    {
        var log = node.ReadLog();
        Assert.True(log.Any(entry => entry.Id is not null), $"The log of {node.Name} has no event IDs.");
        Assert.DoesNotContain(log, entry => isForbidden(entry));
    }
}
