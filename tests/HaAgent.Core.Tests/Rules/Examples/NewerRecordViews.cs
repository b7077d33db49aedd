using HaAgent.Model.Cluster;
using HaAgent.Shared.Nodes;

namespace HaAgent.Core.Tests.Rules.Examples;

/// <summary>Adds records of a later version to a view.</summary>
internal static class NewerRecordViews
{
    public static Given WithNewerKey(this Given given, DcsRecord record) =>
        given.WithCluster(cluster =>
            cluster with
            {
                Unreadable = [new($"{record}", "too new", 0, record) { Newer = new($"{record}", "2") }],
            }
        );

    public static Given WithNewerFile(this Given given) =>
        given.WithState(state => state with { NewerFiles = [new("data.haagent-record", "2")] });
}
