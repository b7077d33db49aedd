using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;

namespace HaAgent.Tests.Records;

public class OperationRecordsTests
{
    private const string State = """{"version":1,"drained":["b"],"old_data_on":[],"revoked":[],"later":{"x":1}}""";

    [Fact]
    public void KeepsUnknownFields()
    {
        var state = ClusterStateParser.Parse([("haagent/state", State, 7, 7, 0)]).Operations.State;

        Assert.Contains("\"later\":{\"x\":1}", (state with { Drained = [] }).ToJson(), StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsTheState_WhenTheOperationHasANewerFormat()
    {
        var cluster = ClusterStateParser.Parse([
            ("haagent/state", State, 7, 7, 0),
            ("haagent/operation", """{"version":2}""", 8, 8, 0),
        ]);

        Assert.True(cluster.IsUnreadable(DcsRecord.Operation));
        Assert.True(cluster.Operations.State.IsDrained(new("b")));
    }
}
