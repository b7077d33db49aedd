using System.Collections.Concurrent;
using HaAgent.Core.Model;
using HaAgent.Core.Node;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests;

public class The_events_of_a_node
{
    private static readonly int Histories = Math.Clamp(Extent.Histories / 5, 2, 200);

    /// <summary>The events alone must be enough to reconstruct a node's state when debugging.</summary>
    [Fact]
    public void Lead_to_the_same_state_when_they_are_applied_again()
    {
        var agents = 0;
        var broken = new ConcurrentQueue<Exception>();
        Parallel.For(0, Histories, i =>
        {
            var lives = new Dictionary<SimAgent, (List<NodeEvent> Events, NodeState Last)>();
            Outcome.Of(1 + (ulong)i, history => history.Cluster.Happened += (agent, happened, after) =>
                {
                    var events = lives.TryGetValue(agent, out var life) ? life.Events : [];
                    events.Add(happened);
                    lives[agent] = (events, after);
                });
            foreach (var (events, last) in lives.Values)
            {
                Interlocked.Increment(ref agents);
                var again = events.Aggregate(new NodeState(), (state, happened) => state.After(happened));
                if (Record.Exception(() => Assert.Equivalent(last, again, strict: true)) is { } difference)
                {
                    broken.Enqueue(difference);
                }
            }
        });
        Assert.Empty(broken);
        Assert.True(agents > 3 * Histories, $"{agents} agents");
    }
}
