using System.Text.Json.Nodes;
using HaAgent.Features.Runbooks;
using HaAgent.Model.Cluster;
using HaAgent.Model.Operations;
using HaAgent.Postgres.Server.Monitoring;
using HaAgent.Shared.Servers;

namespace HaAgent.Features.Tests.Runbooks.Restore;

public class PointInTimeRestoreTests
{
    [Fact]
    public async Task RefusesAnUninspectedEnd_WithAnotherTool()
    {
        await using var a = await TestServer.OpenAsync();
        using var context = new ServerContext(a.Options, [], TestServer.Clock, a.Log, a.Log);
        var settings = JsonNode.Parse("""{"haagent":{"backup":{"restore_command":"true"}}}""")!.AsObject();
        var request = new OperationRequest(OperationKind.Restore)
        {
            Target = new() { End = true },
            SkipInspection = true,
        };
        var operation = new ClusterOperation(request, DateTimeOffset.UnixEpoch, [], [])
        {
            State = OperationState.Running,
        };
        var restore = new LocalOperations(context, settings).OpenTools(operation).Cutover;

        var error = await Assert.ThrowsAsync<StepFailedException>(() =>
            restore.CheckAsync(ClusterState.Empty, TestContext.Current.CancellationToken)
        );

        Assert.Contains("add --inspect", error.Message, StringComparison.Ordinal);
    }
}
