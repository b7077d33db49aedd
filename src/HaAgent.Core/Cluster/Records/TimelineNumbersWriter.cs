using System.Text.Json.Nodes;
using HaAgent.Core.Formats;

namespace HaAgent.Core.Cluster.Records;

/// <summary>
/// Serializes the <c>/haagent/timelines</c> key, for example
/// <c>{"highest":3,"current":3,"leader":"a","parent":1,"from":25623960}</c>. Unknown numbers are written as 0.
/// </summary>
public static class TimelineNumbersWriter
{
    public static string Write(TimelineNumbers numbers) =>
        JsonText.Compact(
            new JsonObject
            {
                ["highest"] = numbers.Highest.Value,
                ["current"] = numbers.Current.Value,
                ["leader"] = numbers.Leader.Value,
                ["parent"] = numbers.Parent.Timeline.Value,
                ["from"] = numbers.Parent.Lsn.Value,
            }
        );
}
