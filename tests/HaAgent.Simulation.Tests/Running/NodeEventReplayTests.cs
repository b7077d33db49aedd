using System.Collections.Concurrent;
using HaAgent.Core.Node;
using HaAgent.Model.Values;
using HaAgent.Simulation.Agents;
using HaAgent.Simulation.Running;

namespace HaAgent.Simulation.Tests.Running;

public class NodeEventReplayTests
{
    private static readonly int HistoryCount = Math.Clamp(SimulationLimits.HistoryCount / 5, 2, 200);

    /// <summary>The events alone must be enough to reconstruct a node's state when debugging.</summary>
    [Fact]
    public void ReproducesNodeState_WhenEventsAreReplayed()
    {
        var agentCount = 0;
        var differences = new ConcurrentQueue<Exception>();
        Parallel.For(0, HistoryCount, i =>
        {
            var recordings = new Dictionary<SimAgent, (List<NodeEvent> Events, NodeState Last)>();
            HistoryResult.Run(1 + (ulong)i, history => history.Cluster.EventApplied += (agent, nodeEvent, newState) =>
                {
                    var events = recordings.TryGetValue(agent, out var recording) ? recording.Events : [];
                    events.Add(nodeEvent);
                    recordings[agent] = (events, newState);
                });
            foreach (var (events, last) in recordings.Values)
            {
                Interlocked.Increment(ref agentCount);
                var replayed = events.Aggregate(new NodeState(), (state, nodeEvent) => state.Apply(nodeEvent));
                if (Record.Exception(() => Assert.Equivalent(last, replayed, strict: true)) is { } difference)
                {
                    differences.Enqueue(difference);
                }
            }
        });
        Assert.Empty(differences);
        Assert.True(agentCount > 3 * HistoryCount, $"{agentCount} agents");
    }
}
