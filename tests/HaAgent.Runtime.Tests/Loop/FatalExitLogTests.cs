using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class FatalExitLogTests
{
    [Fact]
    public void LogsReasonAsCriticalAndExitAsInformation()
    {
        using var node = new VirtualNode("""{"ttl":30,"loop_wait":10,"retry_timeout":10}""");
        node.Dcs.SystemIdentifier = "7710413840860529353"; // differs from the local system identifier
        Assert.Equal(1, node.RunUntilExit());
        Assert.Contains("system ID mismatch", Assert.Single(node.Log.WithEventId(1100)), StringComparison.Ordinal);
        Assert.StartsWith(
            "Information 2060: The agent exits with code 1",
            Assert.Single(node.Log.WithEventId(2060)),
            StringComparison.Ordinal
        );
    }
}
