using HaAgent.Core.State.Requests;
using HaAgent.Runtime.Requests;
using HaAgent.Shared.Nodes;

namespace HaAgent.Runtime.Tests.Loop;

public class RequestFloodTests
{
    [Fact]
    public void SettlesAndKeepsLeading_WhileRequestsArriveAsFastAsTheyAreAnswered()
    {
        const int Requests = 2000;
        using var node = new VirtualNode("""{"ttl":20,"loop_wait":1,"retry_timeout":3}""").StartAsLeader();
        var answered = 0;
        node.Settings.Reloaded += () =>
        {
            if (++answered < Requests)
            {
                node.Requests.TryEnqueue(new OperatorRequest.Reload());
            }
        };

        for (var i = 0; i < RequestQueue.Capacity - 1; i++)
        {
            node.Requests.TryEnqueue(new OperatorRequest.Reload());
        }

        node.Time.Run(TimeSpan.FromSeconds(30));

        Assert.DoesNotContain(node.Log.Lines, line => line.Contains("did not settle", StringComparison.Ordinal));
        Assert.InRange(answered, Requests, Requests + RequestQueue.Capacity);
        Assert.Null(node.Server.StoppedAt);
    }
}
