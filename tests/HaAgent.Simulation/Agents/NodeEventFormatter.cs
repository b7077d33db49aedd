using System.Collections.Immutable;
using System.Reflection;
using HaAgent.Core.Node;
using HaAgent.Core.State.Server;
using HaAgent.Model.Cluster;
using HaAgent.Model.Settings;
using HaAgent.Model.Values;

namespace HaAgent.Simulation.Agents;

/// <summary>Formats a node event as one log line: the name of the event and the values of its properties.</summary>
internal static class NodeEventFormatter
{
    private const int MaxLength = 120;

    public static string Format(NodeEvent nodeEvent)
    {
        var parts = nodeEvent
            .GetType()
            .GetProperties(BindingFlags.Public | BindingFlags.Instance)
            .Select(property => property.GetValue(nodeEvent))
            .Where(value => value is not (null or NodeView or HaSettings or Timing or Instant))
            .Select(FormatValue);
        var text = string.Join(", ", parts);
        if (text.Length > MaxLength)
        {
            text = text[..MaxLength] + "...";
        }

        var name = nodeEvent.GetType().Name;
        return text.Length == 0 ? $"~ {name}" : $"~ {name}: {text}";
    }

    private static string FormatValue(object? value)
    {
        return value switch
        {
            JobSpec job => job.Label,
            ImmutableSortedDictionary<string, Instant> since => string.Join(' ', since.Keys),
            ImmutableArray<string> names => string.Join(' ', names),
            LeaseResult answer => $"{answer.Outcome} {answer.Detail}".TrimEnd(),
            _ => $"{value}",
        };
    }
}
