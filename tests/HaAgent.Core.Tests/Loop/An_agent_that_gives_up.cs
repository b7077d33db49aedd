namespace HaAgent.Core.Tests.Loop;

public class An_agent_that_gives_up
{
    [Fact]
    public void Tells_its_reason_once_as_critical_and_its_end_as_information()
    {
        using var node = new VirtualNode("""{"ttl":30,"loop_wait":10,"retry_timeout":10}""");
        node.Store.Cluster = "7710413840860529353"; // differs from the local system identifier
        Assert.Equal(1, node.RunToItsEnd());
        Assert.Contains("system ID mismatch", Assert.Single(node.Log.Of(1100)), StringComparison.Ordinal);
        Assert.StartsWith(
            "Information 2060: The agent exits with code 1",
            Assert.Single(node.Log.Of(2060)),
            StringComparison.Ordinal
        );
    }
}
