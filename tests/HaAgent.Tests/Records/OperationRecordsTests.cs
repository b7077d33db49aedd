using System.Text.Json;
using HaAgent.Dcs.Records;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;

namespace HaAgent.Tests.Records;

public class OperationRecordsTests
{
    private const string State = """{"version":1,"drained":["b"],"old_data_on":[],"revoked":[],"later":{"x":1}}""";

    [Fact]
    public void KeepsUnknownFields()
    {
        var state = ClusterStateParser.Parse([new("haagent/state", State, 7, 7, LeaseId.None)]).Operations.State;

        Assert.Contains("\"later\":{\"x\":1}", (state with { Drained = [] }).ToJson(), StringComparison.Ordinal);
    }

    [Fact]
    public void KeepsUnknownFieldsOfHold()
    {
        const string Hold = """ "hold":{"generation":2,"leader":"a","stops_servers":true,"later":1} """;
        var json = State.Replace("\"later\":{\"x\":1}", Hold, StringComparison.Ordinal);

        var state = ClusterStateParser.Parse([new("haagent/state", json, 7, 7, LeaseId.None)]).Operations.State;

        Assert.Contains(Hold.Trim(), state.ToJson(), StringComparison.Ordinal);
    }

    [Fact]
    public void StepWithUnknownFields_EqualsThePlannedStep()
    {
        const string Step = """{"action":"commit","member":"a","later":1}""";

        var step = JsonSerializer.Deserialize(Step, OperationJson.Default.OperationStep);

        Assert.Equal(new OperationStep(StepAction.Commit, "a"), step);
        Assert.NotEqual(new OperationStep(StepAction.Commit, "b"), step);
        Assert.Equal(Step, JsonSerializer.Serialize(step!, OperationJson.Default.OperationStep));
    }

    [Fact]
    public void KeepsTheState_WhenTheOperationHasANewerFormat()
    {
        var cluster = ClusterStateParser.Parse([
            new("haagent/state", State, 7, 7, LeaseId.None),
            new("haagent/operation", """{"version":2}""", 8, 8, LeaseId.None),
        ]);

        Assert.True(cluster.IsUnreadable(DcsRecord.Operation));
        Assert.True(cluster.Operations.State.IsDrained(new("b")));
    }
}
