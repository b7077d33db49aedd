using System.Collections.Immutable;
using System.Reflection;
using HaAgent.Core.Cluster;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Core.Server;
using HaAgent.Core.Settings;

namespace HaAgent.Simulation.Agents;

/// <summary>An event of a node in one line of the journal: its name, and what it brought.</summary>
internal static class EventText
{
    private const int Longest = 120;

    public static string Of(NodeEvent happened)
    {
        var parts = happened
            .GetType()
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(property => property.GetValue(happened))
            .Where(value => value is not (null or NodeView or HaSettings or Timing or Instant))
            .Select(value =>
                value switch
                {
                    JobSpec job => job.Label,
                    ImmutableSortedDictionary<string, Instant> since => string.Join(' ', since.Keys),
                    LeaseAnswer answer => $"{answer.Outcome} {answer.Detail}".TrimEnd(),
                    _ => $"{value}",
                }
            );
        var text = string.Join(", ", parts);
        return $"~ {happened.GetType().Name}{(text.Length > 0 ? $": {(text.Length > Longest ? text[..Longest] + "..." : text)}" : "")}";
    }
}
