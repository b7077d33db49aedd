using System.Text.Json.Nodes;
using HaAgent.Core.Cluster;
using HaAgent.Core.Settings;

namespace HaAgent.Core.Cluster.Records;

/// <summary>The value of <c>haagent/timelines</c>: <c>{"highest":3,"current":3,"leader":"a","parent":1,"from":25623960}</c>. What is not known is 0.</summary>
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
